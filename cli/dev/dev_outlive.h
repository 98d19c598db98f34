/* Lets a command clean up when it ends, even if it is killed. */
#ifndef CLI_DEV_OUTLIVE_H
#define CLI_DEV_OUTLIVE_H

/* Forks. The child continues, out of reach of signals and of the terminal, and gets a descriptor that becomes readable
 * when the parent receives a termination signal or dies. The parent waits for the child, gets -1, and has the child's
 * exit code in `*code`. */
int dev_outlive(int *code);

#endif

/* Runs all tests of the partition log; one program, so that they share the world. */
#include "tests/unit/log/world.h"

int main(void)
{
    return test_append() + test_cut() + test_writer() + test_read() + test_producers() + test_journal() +
           test_recovery() + test_recycle() + test_padding() + test_retention() + test_compaction() + test_epochs() +
           test_checkpoints() + test_faults() + test_exhaustion() + test_move();
}

// An event with any number of listeners.

export class Emitter<T = void> {
    private readonly listeners = new Set<(value: T) => void>();

    /** Returns the function that removes the listener, as an effect's clean-up needs it. */
    listen(listener: (value: T) => void): () => void {
        this.listeners.add(listener);
        return () => this.listeners.delete(listener);
    }

    emit(value: T): void {
        for (const listener of [...this.listeners]) listener(value);
    }
}

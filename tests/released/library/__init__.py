"""What the checks of all releases share. It needs only Python's own library, and `tar`, `zstd` and `openssl`."""

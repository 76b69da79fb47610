purge: X

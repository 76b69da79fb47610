/// The full words for the abbreviated column titles. Only a narrow table shows the abbreviations.
enum ColumnWords {
    static let whole = [
        "UNACK": "UNACKED", "UNCONF": "UNCONFIRMED", "CONS": "CONSUMERS", "CONN": "CONNECTIONS", "CHAN": "CHANNELS",
        "CH": "CHANNEL", "MD": "MODE", "PREF": "PREFETCH", "PRIO": "PRIORITY", "FEAT": "FEATURES", "MEM": "MEMORY",
        "MEM/LIMIT": "MEMORY/LIMIT", "UTIL": "UTILISATION", "MSGS": "MESSAGES", "PUBS": "PUBLISHERS",
        "SEGS": "SEGMENTS", "PEND": "PENDING", "SOCK": "SOCKETS", "RUNQ": "RUN QUEUE", "FD%": "FILES %",
        "PUB/s": "PUBLISHED/s", "CNF/s": "CONFIRMED/s", "DLV/s": "DELIVERED/s", "ACK/s": "ACKED/s",
        "UNRTE/s": "UNROUTED/s",
    ]
}

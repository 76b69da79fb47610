notify: {bell: false, timeout: 5}
contexts:
  shop:
    urls: [http://127.0.0.1:46863, http://127.0.0.1:32913, http://127.0.0.1:45163]
    color: red
    refresh: 1
    patience: 30
    lossy_queues: [prices, "metrics.*"]
    max_wait: {orders: 2s}
    accept: [unavailable-queues=mail.*]

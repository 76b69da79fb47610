<?php
// php-amqplib with confirms. Without handlers it ignores nacks and returns. orders.py describes the arguments and the output.
use PhpAmqpLib\Connection\AMQPStreamConnection;
use PhpAmqpLib\Message\AMQPMessage;

// Debian's autoload.php has absolute paths, which do not exist when the package is only unpacked.
spl_autoload_register(fn($class) => require strtr($class, '\\', '/') . '.php');

const PAUSE_MICROSECONDS = 50_000;
const WORK_SECONDS = 5;
const TIMEOUT_SECONDS = 60;

function work($channel)
{
    $channel->basic_qos(0, 1, false);
    $channel->basic_consume('orders', callback: function ($message) {
        echo "received {$message->getBody()}\n";
        sleep(WORK_SECONDS);
        $message->ack();
    });
    $channel->consume();
}

function orders()
{
    for ($number = 0; ; $number++) {
        $input = [STDIN];
        if (stream_select($input, $none, $none, 0, PAUSE_MICROSECONDS)) {
            return;
        }
        yield "order-$number";
    }
}

function publish($channel, $isSafe)
{
    $channel->confirm_select();
    if ($isSafe) {
        $channel->set_nack_handler(function () use (&$error) { $error = 'nack'; });
        $channel->set_return_listener(function () use (&$error) { $error = 'return'; });
    }
    foreach (orders() as $order) {
        $error = null;
        $channel->basic_publish(new AMQPMessage($order, ['delivery_mode' => 2]), 'shop', 'order.placed', mandatory: $isSafe);
        if ($isSafe) {
            $channel->wait_for_pending_acks_returns(TIMEOUT_SECONDS);
        } else {
            $channel->wait_for_pending_acks(TIMEOUT_SECONDS);
        }
        echo $error ? "error $order $error\n" : "ok $order\n";
    }
}

$uri = parse_url($argv[1]);
$mode = $argv[2];
$connection = new AMQPStreamConnection(
    $uri['host'], $uri['port'], $uri['user'], $uri['pass'], substr($uri['path'], 1),
    connection_timeout: TIMEOUT_SECONDS, read_write_timeout: TIMEOUT_SECONDS);
$mode === 'worker' ? work($connection->channel()) : publish($connection->channel(), $mode === 'safe');

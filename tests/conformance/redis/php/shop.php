<?php
// A shop on PHP's own sessions. php.ini has the other settings for Redis.

// PHP only warns if a session cannot be read or saved. Answer with an error instead, so that nobody seems to be logged out.
set_error_handler(function (int $level, string $message, string $file, int $line): never {
    throw new ErrorException($message, 0, $level, $file, $line);
});

// In strict mode, PHP replaces the ID of a session that it couldn't read. The error page must not send that new cookie.
header_register_callback(function () {
    if (http_response_code() >= 500) header_remove('Set-Cookie');
});

$url = getenv('REDIS_URL');
ini_set('session.save_path', preg_replace('~^redis://:(.+)@(.+)/(\d+)$~', 'tcp://$2?auth=$1&database=$3', $url));
session_start();
switch (parse_url($_SERVER['REQUEST_URI'], PHP_URL_PATH)) {
    case '/login':
        session_regenerate_id(true);
        $_SESSION['user'] = $_GET['user'];
        break;
    case '/cart':
        $_SESSION['cart'] = ($_SESSION['cart'] ?? 0) + 1;
        break;
    case '/logout':
        $_SESSION = [];
        session_destroy();
        break;
}
$page = json_encode(['user' => $_SESSION['user'] ?? '', 'cart' => $_SESSION['cart'] ?? 0]);
session_write_close();
header('Content-Type: application/json');
echo $page;

<?php

// Holds a lock over HTTP, and copies the configuration /app/colour to /report until the lock is lost.
//
//     TIDELOCK_URL=http://127.0.0.1:PORT php worker.php

declare(strict_types=1);

$api = function (string $method, string $path, string $body = '', string ...$headers): array {
    $curl = curl_init(getenv('TIDELOCK_URL') . "/v1/$path");
    curl_setopt_array($curl, [CURLOPT_CUSTOMREQUEST => $method, CURLOPT_POSTFIELDS => $body,
        CURLOPT_HTTPHEADER => $headers, CURLOPT_RETURNTRANSFER => true, CURLOPT_TIMEOUT => 60]);
    $text = curl_exec($curl);
    if (curl_getinfo($curl, CURLINFO_RESPONSE_CODE) !== 200) {
        throw new RuntimeException($text ?: curl_error($curl));
    }
    return json_decode($text, true, flags: JSON_THROW_ON_ERROR);
};

['lease' => $lease, 'token' => $token] = $api('POST', 'locks/locks/report?ttl=2m&wait=50s');
register_shutdown_function($api, 'DELETE', "leases/$lease");
echo "holding the lock with token $token\n";

while (true) {
    ['nodes' => [['data' => $colour]], 'cursor' => $cursor] = $api('GET', 'nodes/app/colour?recursive');
    // The servers reject this write once the lock is lost.
    $api('PUT', 'nodes/report', $colour, "Tidelock-Lease: $lease");
    echo "reported $colour\n";

    // Each poll ends well within the lease's time to live.
    do {
        ['events' => $events, 'cursor' => $cursor] = $api('GET', "watch?path=/app/colour&cursor=$cursor&wait=30s");
        try {
            $api('POST', "leases/$lease/renew");
        } catch (RuntimeException) {
            echo "lost the lock\n";
            exit(1);
        }
    } while (!$events);
}

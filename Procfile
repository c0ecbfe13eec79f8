# Three nodes on loopback, as an alternative to `make run`:
#   make keys && go run github.com/mattn/goreman@latest -rpc-server=false start
# goreman keeps the other two running when you kill the leader. foreman and hivemind would stop all three.
# Without -rpc-server=false, it opens a control port on all interfaces.
n1: bin/holdfast server --node-id n1 --data-dir .holdfast-dev/procfile/n1 --http-addr 127.0.0.1:8081 --cluster-addr 127.0.0.1:7001 --gossip-addr 127.0.0.1:7101 --join 127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103 --bootstrap-expect 3 --cluster-key-file .holdfast-dev/procfile/cluster.key --keys-file .holdfast-dev/procfile/keys.json --insecure-cookies
n2: bin/holdfast server --node-id n2 --data-dir .holdfast-dev/procfile/n2 --http-addr 127.0.0.1:8082 --cluster-addr 127.0.0.1:7002 --gossip-addr 127.0.0.1:7102 --join 127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103 --bootstrap-expect 3 --cluster-key-file .holdfast-dev/procfile/cluster.key --keys-file .holdfast-dev/procfile/keys.json --insecure-cookies
n3: bin/holdfast server --node-id n3 --data-dir .holdfast-dev/procfile/n3 --http-addr 127.0.0.1:8083 --cluster-addr 127.0.0.1:7003 --gossip-addr 127.0.0.1:7103 --join 127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103 --bootstrap-expect 3 --cluster-key-file .holdfast-dev/procfile/cluster.key --keys-file .holdfast-dev/procfile/keys.json --insecure-cookies

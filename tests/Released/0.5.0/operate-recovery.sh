#!/usr/bin/env bash
# The page operate/recovery, on the three nodes of operate/cluster.
# Needs: etcd tar find
source "$(dirname "$0")/files/common.bash"

unset MILLRACE_LISTENERS MILLRACE_HTTP_LISTENERS
read -ra ports <<< "$FREE_PORTS"
for node in 1 2 3; do
  cat > "node$node.properties" <<EOF
node.id=$node
process.roles=broker,controller
controller.quorum.voters=1@127.0.0.1:${ports[4]},2@127.0.0.1:${ports[5]},3@127.0.0.1:${ports[6]}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:${ports[node]},CONTROLLER://127.0.0.1:${ports[node + 3]}
advertised.listeners=PLAINTEXT://127.0.0.1:${ports[node]}
http.listeners=127.0.0.1:${ports[node + 6]}
log.dirs=$PWD/data$node
EOF
done
export MILLRACE_BOOTSTRAP=127.0.0.1:${ports[1]}

start_nodes() {
  nodes=()
  for node in 1 2 3; do
    background "node$node" millrace server --config "node$node.properties"
    nodes+=("$STARTED")
  done
  for node in 1 2 3; do poll grep '^ready ' "node$node.out"; done
  run millrace cluster status --wait 600
}

stop_nodes() {
  kill "${nodes[@]}"
  wait
}

start_nodes
poll millrace topic create orders --if-not-exists
echo before | run millrace produce orders
stop_nodes
for node in 1 2 3; do
  run tar -C "data$node" --exclude=./__cluster_metadata-0/etcd --sparse -cf "millrace$node.tar" .
done

start_nodes
echo undone | run millrace produce orders
stop_nodes
for node in 1 2 3; do
  kept=data$node.before-restore-$(date +%s) &&
    mkdir "$kept" &&
    find "data$node/" -mindepth 1 -maxdepth 1 -exec mv -t "$kept" {} + &&
    tar -C "data$node" -xpf "millrace$node.tar"
done

start_nodes
until_success millrace cluster recover
echo after | run millrace produce orders
until_output $'before\nafter' millrace consume orders --exit

#!/bin/sh
# Changes the number of Holdfast nodes one by one, without failed requests and without losing the quorum:
#
#   HOLDFAST_ADDR=127.0.0.1:8080 HOLDFAST_KEY=hfo_… ./scale.sh 5
#
# It needs kubectl, holdfast, the address of a node that is not removed, and an operator key. After an interruption, run
# it again. If the StatefulSet has another name than holdfast, set STATEFULSET.
set -eu

set_name=${STATEFULSET:-holdfast}
least=3 # with fewer nodes, the cluster does not survive the loss of one

wanted=${1:-}
case $wanted in
'' | *[!0-9]*)
	echo "usage: $0 NODES" >&2
	exit 2
	;;
esac
if [ "$wanted" -lt "$least" ]; then
	echo "$0: $wanted nodes do not survive the loss of one: want at least $least" >&2
	exit 2
fi

# forget waits until a node's pod has ended, and then removes the node from the cluster permanently.
forget() {
	left=$1
	while [ -n "$left" ]; do
		sleep 1
		left=$(kubectl get pod "$1" --ignore-not-found -o name)
	done
	holdfast cluster remove "$1" </dev/null # without a terminal it does not ask
	# Delete the node's disk, because the other nodes have all data. A later node with this name starts with an empty
	# disk.
	kubectl delete persistentvolumeclaim "data-$1" --ignore-not-found
}

now=$(kubectl get statefulset "$set_name" -o 'jsonpath={.spec.replicas}')

# Remove members that have no pod. They remain if an earlier run was interrupted, or if only kubectl scale was used.
members=$(holdfast cluster status --output json)
stale=$now
while [ "${members#*\""$set_name-$stale"\"}" != "$members" ]; do
	forget "$set_name-$stale"
	stale=$((stale + 1))
done

while [ "$now" -gt "$wanted" ]; do
	now=$((now - 1))
	node=$set_name-$now # Kubernetes ends the pod with the highest number
	# Demote the node first, so that the remaining voters still survive the loss of one.
	holdfast cluster demote "$node"
	# This stops the node, which first drains its connections.
	kubectl scale statefulset "$set_name" --replicas="$now"
	forget "$node"
done

if [ "$now" -lt "$wanted" ]; then
	# New nodes join by themselves and become voters once they have caught up.
	kubectl scale statefulset "$set_name" --replicas="$wanted"
fi
kubectl rollout status statefulset "$set_name"
holdfast cluster status
echo "Now set replicas: $wanted in your Helm values or manifest. Until then, Helm rejects upgrades; never force one." >&2

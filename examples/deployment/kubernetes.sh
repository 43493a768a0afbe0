# shellcheck shell=bash
# Functions that operate the StatefulSet of locks.yaml. In bash, go to the folder with the manifests, and run
# `source kubernetes.sh`. See ../guide/node_deployment.md.
#
# NUMBER is the number of a pod and of its volume, such as 1 for locks-1 and data-locks-1.
# The procedures stop at the first error by `set -e`. Bash ignores that setting within a condition, so do not call a procedure
# after `if` or `!`, or before `&&` or `||`.

fail() { # MESSAGE
    echo "$1" >&2
    return 1
}

admin() { # NUMBER COMMAND...
    kubectl exec "locks-$1" -- locks --dir /data/replica --admin "${@:2}"
}

pod_count() {
    kubectl get statefulset locks -o jsonpath='{.spec.replicas}'
}

wait_for_pods() {
    kubectl wait pdb/locks --timeout=1h --for=jsonpath='{.status.currentHealthy}'="$(pod_count)"
}

# Prints their numbers.
# A pod that is being deleted can still be ready during its pause before the stop, so it is left out.
ready_pods() {
    local line='{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}{"\n"}'
    kubectl get pods -l app=locks -o jsonpath="{range .items[*]}$line{end}" | sed -n 's/^locks-\(.*\) True$/\1/p'
}

# Fails if no pod is ready, or if there are fewer pods than voters.
voter_count() {
    local voters
    voters=$(admin "$(ready_pods | head -n 1)" status | grep -cE '^[0-9]+ +[^ ]+ +(leader|follower|candidate) ') || return
    ((voters <= $(pod_count))) || fail "There are $voters voters. Scale to $voters pods first" || return
    echo "$voters"
}

# Prints the number of a ready follower, because a backup can hold up the calls of its replica. Otherwise prints 0.
pod_for_backup() {
    local number
    for number in $(ready_pods); do
        if [[ $(admin "$number" status) =~ follower\ +this\ replica ]]; then
            echo "$number"
            return
        fi
    done
    echo 0
}

# Runs the command on that pod's volume, in the pod of locks-offline.yaml.
offline() ( # NUMBER COMMAND...
    pods=$(kubectl get pods -l app=locks -o name) || exit
    [[ -z $pods ]] || fail "Stop all replicas first" || exit
    sed "s/data-locks-0/data-locks-$1/" locks-offline.yaml | kubectl create -f - || exit
    trap 'kubectl delete pod/locks-offline' EXIT
    kubectl wait pod/locks-offline --timeout=10m --for=condition=Ready &&
        kubectl exec --stdin="${WITH_INPUT:-false}" locks-offline -- "${@:2}"
)

# Renames that pod's data directory, if it exists. Delete /data/replica.old-* once the new cluster works.
set_aside() { # NUMBER
    # shellcheck disable=SC2016 # The shell in the pod expands the arguments.
    offline "$1" sh -c '[ ! -e "$1" ] || mv -T "$1" "$1.old-$2"' sh /data/replica "$(date +%s)"
}

# The procedures

# Creates the claim that the StatefulSet would create for its first pod, and fails if that claim exists. No manifest contains
# the claim, because `kubectl delete -f` would then delete the data.
create_first_volume() (
    set -e
    spec=$(kubectl create --dry-run=client -f locks.yaml -o jsonpath='{.spec.volumeClaimTemplates[0].spec}')
    kubectl create -f - <<<'{"apiVersion": "v1", "kind": "PersistentVolumeClaim",
                             "metadata": {"name": "data-locks-0", "labels": {"app": "locks"}}, "spec": '"$spec}"
)

create_cluster() (
    set -e
    create_first_volume
    kubectl create -f locks-init.yaml
    kubectl wait job/locks-init --timeout=10m --for=condition=Complete
    kubectl delete job/locks-init
    kubectl apply -f locks.yaml
    kubectl scale statefulset locks --replicas 3
    wait_for_pods
    admin 0 status
)

grow_to() ( # COUNT
    set -e
    count=${1:?usage: grow_to COUNT}
    ((count >= $(pod_count))) || fail "There are more than $count pods. Use shrink to remove a pod"
    kubectl scale statefulset locks --replicas "$count"
    wait_for_pods
)

# Removes the last pod. Its replica leaves the membership first, because the cluster would otherwise keep counting the replica
# as a voter that is down. After an error, the removal may still take effect, so repeat this until it succeeds. A new pod that
# inherits the volume of a removed member never becomes ready, and needs replace_volume.
shrink() (
    set -e
    last=$(($(pod_count) - 1))
    # An earlier run may already have removed the last pod's replica. Such a pod never becomes ready again.
    for ((n = 0; n < last; n++)); do kubectl wait "pod/locks-$n" --timeout=1h --for=condition=Ready; done
    id=$(admin $last status | awk 'NR == 1 {print $2}')
    admin 0 remove "$id"
    kubectl scale statefulset locks --replicas $last
    kubectl delete pvc/data-locks-$last
)

# Deletes that pod's data. Unless the other ready pods are a majority, the volume may hold the last copy of some writes.
replace_volume() ( # NUMBER
    number=${1:?usage: replace_volume NUMBER}
    others=$(ready_pods | grep -cvx "$number")
    if voters=$(voter_count) && ((2 * others > voters)); then
        kubectl delete "pvc/data-locks-$number" "pod/locks-$number"
    else
        fail "Nothing was deleted: a voter has no pod, or the other ready pods are no majority"
    fi
)

# Kubernetes never finishes deleting a pod on a dead host, so run this in another terminal if replace_volume or stop_all waits.
# First make sure that the host is powered off, or the old replica may run beside its replacement.
release_pod() ( # NUMBER
    kubectl delete "pod/locks-${1:?usage: release_pod NUMBER}" --force --grace-period=0
)

# Applies locks.yaml, and evicts one pod at a time. Kubernetes refuses each eviction while another pod is not ready.
# That rule protects the majority only if the pods are exactly the voters.
# If a pod does not become ready, this keeps waiting. To roll back, interrupt it, apply locks.yaml with the previous image,
# delete the failed pod, and run it again.
roll_out() (
    set -e
    [[ $(voter_count) == "$(pod_count)" ]] || fail "The pods are not the voters"
    kubectl apply -f locks.yaml
    namespace=$(kubectl get statefulset locks -o jsonpath='{.metadata.namespace}')
    for pod in $(seq -f locks-%g 0 $(($(pod_count) - 1))); do
        eviction='{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "'$pod'"}}'
        until kubectl create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" -f - <<<"$eviction"; do sleep 2; done
    done
    wait_for_pods
)

# Run this once if your StatefulSet came from a manifest with the field `replicas`, or with rolling updates. Kubernetes would
# otherwise refuse this folder's locks.yaml, or scale the StatefulSet to one pod. First put your image, command and volume size
# into this folder's locks.yaml. No pod stops.
take_over() (
    set -e
    ! grep -E '\breplicas:|whenScaled: Delete' locks.yaml || fail "Replace locks.yaml first"
    kubectl patch statefulset locks -p '{"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null},
                                         "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Retain"}}}'
    kubectl apply set-last-applied --create-annotation -f locks.yaml
    kubectl apply -f locks.yaml
)

# Keeps the previous locks-backup.tar until the new archive is complete.
back_up() (
    set -e
    number=$(pod_for_backup)
    admin "$number" backup /backup/backup
    trap 'kubectl exec "locks-$number" -- rm -f /backup/backup /backup/backup.types' EXIT
    umask 077
    kubectl exec "locks-$number" -- tar -C /backup -c backup backup.types >locks-backup.tar.new
    mv locks-backup.tar.new locks-backup.tar
)

# Keeps the volumes. If you start fewer pods than before, some voters stay down.
stop_all() (
    set -e
    (($(pod_count) == 0)) || echo "To start again: kubectl scale statefulset locks --replicas $(pod_count)"
    kubectl scale statefulset locks --replicas 0
    kubectl wait pods -l app=locks --timeout=10m --for=delete
)

inspect() ( # NUMBER
    offline "${1:?usage: inspect NUMBER}" locks --dir /data/replica --inspect
)

# Makes a new cluster from the replica ID on the volume NUMBER. Name all other volumes that still have data. Their data is moved
# aside, because the old replicas would continue as the old cluster if a majority of them started.
# First delete the PersistentVolumeClaim of any volume that cannot be mounted.
recover_from() ( # NUMBER ID OTHER_NUMBER...
    set -e
    (($# >= 2)) || fail "usage: recover_from NUMBER ID OTHER_NUMBER..."
    offline "$1" locks --dir /data/replica --id "$2" --alone
    for other in "${@:3}"; do set_aside "$other"; done
    kubectl scale statefulset locks --replicas $(($1 < 3 ? 3 : $1 + 1))
    wait_for_pods
)

# Makes a new cluster from locks-backup.tar. Name all volumes that exist, including 0. Their data is moved aside only after
# --restore has accepted the backup. If the function is interrupted before the pods start, repeat it.
# If the claim data-locks-0 is gone, first run create_first_volume.
restore_backup() ( # NUMBER...
    set -e
    (($# >= 1)) || fail "usage: restore_backup NUMBER..."
    WITH_INPUT=true offline 0 tar -C /data -x <locks-backup.tar
    offline 0 rm -rf /data/restored
    offline 0 locks --dir /data/restored --id 1 --address locks-0.locks:7000 --restore /data/backup
    offline 0 rm -f /data/backup /data/backup.types
    for volume in "$@"; do set_aside "$volume"; done
    offline 0 mv -T /data/restored /data/replica
    kubectl apply -f locks.yaml
    kubectl scale statefulset locks --replicas 3
    wait_for_pods
)

# shellcheck shell=bash
# The case "sites" of check, which sources this file and common.sh, and sets the directory $work.
: "${work=}"
declare -A shop_in audit_in stock_in

check_sites() {
  local site
  shop_in=([eu]=$(compose port orders 8080) [us]=$(compose port orders-us 8080))
  audit_in=([eu]=$(compose port audit-eu 8080) [us]=$(compose port audit 8080))
  for site in eu us; do
    await "the inventory service in $site" curl -sf -o /dev/null "http://${shop_in[$site]}/stock/tea"
    stock_in[$site]=$(fetch "${shop_in[$site]}/stock/tea")
  done
  order_in_both 20 before
  await_all_orders

  # The address, because Docker also stops resolving the name.
  local wan=${COMPOSE_PROJECT_NAME}_wan border address
  border=$(compose ps -q border-eu)
  address=$(docker inspect -f "{{(index .NetworkSettings.Networks \"$wan\").IPAddress}}" "$(compose ps -q border-us)")
  can_dial "$border" "$address" || fail 1 "border-eu cannot dial border-us before the cut"
  logged docker network disconnect "$wan" "$border"
  ! can_dial "$border" "$address" || fail 1 "border-eu can dial border-us during the cut"
  order_in_both 50 cut
  # A service must also be able to start without the other site, and bill what it has missed.
  logged compose stop billing-us
  order_in_both 50 cut
  logged compose start billing-us
  for site in eu us; do
    await "$site to bill its orders during the cut" has_all "${shop_in[$site]}/invoices" "$work/$site"-*.json
    await "$site to audit its orders during the cut" has_all "${audit_in[$site]}/audit" "$work/$site"-*.json
  done
  has_none "${audit_in[eu]}/audit" "$work/us-cut.json" || fail 1 "orders of us have reached eu during the cut"
  has_none "${audit_in[us]}/audit" "$work/eu-cut.json" || fail 1 "orders of eu have reached us during the cut"

  logged docker network connect --alias border-eu "$wan" "$border"
  order_in_both 20 after
  await_all_orders
  # Each keeper has stored these after all that it has imported, so their invoices follow any second one.
  order_in_both 1 after
  await_all_orders
  logged compose stop billing-eu billing-us
  for site in eu us; do compare_site "$site"; done
}

# can_dial CONTAINER ADDRESS
can_dial() {
  docker exec "$1" timeout 10 bash -c ": <> /dev/tcp/$2/4001" 2> /dev/null
}

# order_in_both COUNT PHASE: places that many orders in each site, and appends the responses to SITE-PHASE.json.
order_in_both() {
  local number site
  for ((number = 0; number < $1; number++)); do
    for site in eu us; do
      fetch "${shop_in[$site]}/orders" -H 'Content-Type: application/json' -d "{\"sku\": \"tea\", \"quantity\": $((number % 3 + 1))}" \
        >> "$work/$site-$2.json" || fail_with_logs "an order in $site has failed in the phase '$2'"
    done
  done
}

await_all_orders() {
  local site
  for site in eu us; do
    await "$site to bill its orders" has_all "${shop_in[$site]}/invoices" "$work/$site"-*.json
    await "$site to audit the orders of both sites" has_all "${audit_in[$site]}/audit" "$work"/{eu,us}-*.json
  done
}

# has_all ADDRESS FILE…: whether the invoices or the audit log at this address have each order in these files.
has_all() {
  fetch "$1" | jq -e --slurpfile orders <(cat "${@:2}") '[$orders[].id] - map(.orderId // .id) == []' > /dev/null
}

# has_none ADDRESS FILE
has_none() {
  fetch "$1" | jq -e --slurpfile orders "$2" 'map(.id) | . - [$orders[].id] == .' > /dev/null
}

# compare_site SITE: it must have billed exactly its own orders from its own stock, and have each order of both sites once.
compare_site() {
  local repeated sold fallen
  fetch "${shop_in[$1]}/invoices" | jq --arg site "$1" 'map(select(.issuedIn == $site))' > "$work/invoices-$1.json"
  diff <(jq -r '"\(.id) \(.cents)"' "$work/$1"-*.json | sort) <(jq -r '.[] | "\(.orderId) \(.cents)"' "$work/invoices-$1.json" | sort) >&2 \
    || fail_with_logs "the orders (<) and invoices (>) of $1 differ; see $work"
  repeated=$(fetch "${shop_in[$1]}/invoices/repeated")
  [[ $repeated = '[]' ]] || fail_with_logs "these invoices were repeated in $1: $repeated"
  # The file, because the HTTP API hides repeats.
  compose exec -T "$([[ $1 = eu ]] && echo audit-eu || echo audit)" cat /data/audit.jsonl > "$work/audit-$1.json"
  diff <(jq -cS . "$work"/{eu,us}-*.json | sort) <(jq -cS . "$work/audit-$1.json" | sort) >&2 \
    || fail_with_logs "the orders (<) and the audit log (>) of $1 differ; see $work"
  sold=$(jq -s 'map(.quantity) | add' "$work/$1"-*.json)
  fallen=$((stock_in[$1] - $(fetch "${shop_in[$1]}/stock/tea")))
  ((sold == fallen)) || fail_with_logs "$sold units were ordered in $1, but its stock has fallen by $fallen"
  echo "$1 has billed its $(jq length "$work/invoices-$1.json") orders once, $(jq -s length "$work/$1-cut.json") of them during" \
    "the cut, and has audited all $(jq -s length "$work/audit-$1.json")"
}

# fetch ADDRESS CURL-OPTION…
fetch() {
  curl -fsS --max-time 60 "http://$1" "${@:2}"
}

# shellcheck shell=bash
# Places orders at the shop, and compares them with what the services have made of them. The script that sources this file and
# common.sh sets the addresses $url and $audit_url, the directory $work, and the process $customer that runs place_orders.
: "${url=}" "${audit_url=}" "${work=}" "${customer=}"

# Places orders until the file "end" exists, and prints the responses.
place_orders() {
  local number=0
  until [[ -e $work/end ]]; do
    curl -fsS --max-time 60 "$url/orders" -H 'Content-Type: application/json' \
      -d "{\"sku\": \"tea\", \"quantity\": $((number++ % 3 + 1))}" || return
    sleep 0.05
  done
}

# has_billed DATA-CENTRE COUNT
has_billed() {
  kill -0 "$customer" 2> /dev/null || fail_with_logs "an order has failed"
  (($(count_invoices "$1") >= $2))
}

all_billed() {
  get /invoices | jq -e --slurpfile orders "$work/orders.json" '[$orders[].id] - map(.orderId) == []' > /dev/null
}

# has_audited COUNT
has_audited() {
  curl -fsS --max-time 60 "$audit_url" > "$work/audit.json" && (($(jq length "$work/audit.json") >= $1))
}

all_audited() {
  has_audited "$(jq -s length "$work/orders.json")"
}

count_invoices() {
  get /invoices | jq --arg place "$1" 'map(select(.issuedIn == $place)) | length'
}

# compare UNITS: compares the orders with the invoices, the audit log, and the units that have left the stock.
compare() {
  local sold
  diff <(jq -r '"\(.id) \(.cents)"' "$work/orders.json" | sort) \
    <(jq -r '.[] | "\(.orderId) \(.cents)"' "$work/invoices.json" | sort) >&2 \
    || fail_with_logs "orders (<) and invoices (>) differ; see $work"
  # No replica has crashed, so an event is repeated only if one was starved for so long that its keys were taken away.
  if ! get /invoices/repeated | jq -e '. == []' > /dev/null; then
    [[ $(compose logs --no-color) = *'has stopped responding'* ]] || fail_with_logs "these invoices were repeated: $(get /invoices/repeated)"
    echo "a replica has stopped responding, and these invoices were repeated: $(get /invoices/repeated)"
  fi
  diff <(jq -cS . "$work/orders.json" | sort) <(jq -cS '.[]' "$work/audit.json" | sort) >&2 \
    || fail_with_logs "orders (<) and the audit log (>) differ; see $work"
  sold=$(jq -s 'map(.quantity) | add' "$work/orders.json")
  ((sold == $1)) || fail_with_logs "$sold units were ordered, but the stock has fallen by $1"
  jq -r '"\(length) orders were audited, and billed once: \(group_by(.issuedIn) | map("\(length) in \(.[0].issuedIn)") | join(", "))"' \
    "$work/invoices.json"
}

get() {
  curl -fsS --max-time 60 "$url$1"
}

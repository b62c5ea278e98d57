# shellcheck shell=bash
# Checks the baskets, the timers and the report of a running shop. The script that sources this file, common.sh and customer.sh
# sets the address $url, and the directory $work with the unpaid orders so far. No billing replica runs at first.
: "${url=}" "${work=}"
readonly customers=12

# Cuts us off while its replica makes the report, and then kills the replica in eu.
check_checkout() {
  local wan=${COMPOSE_PROJECT_NAME}_wan border round=0 earlier
  earlier=$(jq -s length "$work/orders.json")
  border=$(compose ps -q border-us)
  logged compose start billing-us
  await "a report from us" has_report us
  logged compose up -d --no-deps --no-recreate --scale billing-eu=1 billing-eu
  await_ready

  shop_once
  logged docker network disconnect "$wan" "$border"
  await "a report from eu during the cut" has_report eu
  shop_once
  await "cancellations during the cut" has_report eu
  logged docker network connect --alias border-us "$wan" "$border"
  await_ready

  shop_once
  logged compose kill billing-eu
  await "a report from us after the kill" has_report us
  shop_once
  await "cancellations after the kill" has_report us
  logged compose start billing-eu
  await_ready
  echo "$customers baskets and the report have moved after a stop, a cut and a kill; $round orders were paid, and $((earlier + round)) cancelled"
}

# Adds a unit to each basket, which must have those of all rounds. Then it places two orders, and pays one.
shop_once() {
  local number id
  ((++round))
  for ((number = 0; number < customers; number++)); do
    await "the basket $number" has_units "$number" $((round - 1))
    post "/baskets/customer-$number" > /dev/null || fail_with_logs "the basket $number has failed"
  done
  post /orders > /dev/null || fail_with_logs "an order has failed"
  id=$(post /orders | jq -r .id) || fail_with_logs "an order has failed"
  [[ $(post "/orders/$id/payment") = '"PAID"' ]] || fail_with_logs "the payment of $id has failed"
}

# has_units CUSTOMER COUNT
has_units() {
  get "/baskets/customer-$1" | jq -e --argjson count "$2" '(.units.tea // 0) == $count' > /dev/null
}

# has_report DATA-CENTRE: whether the latest report was made there, and has the outcomes of all orders.
has_report() {
  get /report | jq -e --arg place "$1" --argjson paid "$round" --argjson cancelled $((earlier + round)) \
    '. == {$paid, $cancelled, madeIn: $place}' > /dev/null
}

post() {
  curl -fsS --max-time 60 "$url$1" -H 'Content-Type: application/json' -d '{"sku": "tea", "quantity": 1}'
}

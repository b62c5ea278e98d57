# The report of ./check: reads marks (name, time), what was sent (number, time), and what each data centre has received
# (number, time sent, time received). Times are microseconds.

FILENAME ~ /marks$/ { at[$1] = $2; phases[++last] = $1; next }
FILENAME ~ /sent$/ { sent[$1] = $2; published++; next }
FNR == 1 { places++; if ($3 > first) first = $3 }
(places, $1) in took { twice++; next }
$1 < highest[places] { reordered++ }
$1 > highest[places] { highest[places] = $1 }
{ took[places, $1] = $3 - $2 }

END {
  for (number in sent) if (sent[number] >= at["steady"]) judge(number)
  up = (first - at["up"]) / 1e6
  inTime = up < 20 && whole["crash"] <= 3 && whole["heal"] <= 2
  ok = places == 2 && published >= 10000 && recovered && !missed && !twice && !reordered && (untimed || inTime)
  printf "%d events published in eu, %d deliveries in us and ap\n", published, delivered
  printf "published while there was no path, and delivered: %d\n", recovered
  printf "lost: %d, of which %d while there was no path\n", missed, apart
  for (phase in missedIn) printf "  %d from %.1f to %.1f s after \"%s\"\n", missedIn[phase], from[phase], to[phase], phase
  printf "duplicated: %d\nreordered: %d\n", twice, reordered
  printf "stored, and read after the loss of a volume: %d\n", stored
  printf "first event in both: %.1f s after the start (20 at most)\n", up
  printf "all in time again: %.1f s after the crash (3 at most), %.1f s after the heal (2 at most)\n", \
    whole["crash"], whole["heal"]
  print ok ? "passed" : "FAILED"
  exit !ok
}

# Counts an event in each place, and remembers of each phase when the last event was published that took over half a second.
function judge(number,    i, phase, place, since) {
  for (i = 1; i <= last && at[phases[i]] <= sent[number]; i++) phase = phases[i]
  since = (sent[number] - at[phase]) / 1e6
  for (place = 1; place <= places; place++) {
    if ((place, number) in took) {
      delivered++
      if (phase == "alone" && took[place, number] > 2e6) recovered++
    } else {
      missed++
      if (phase == "alone") apart++
      if (!missedIn[phase]++ || since < from[phase]) from[phase] = since
      if (since > to[phase]) to[phase] = since
    }
    if ((!((place, number) in took) || took[place, number] > 5e5) && since > whole[phase]) whole[phase] = since
  }
}

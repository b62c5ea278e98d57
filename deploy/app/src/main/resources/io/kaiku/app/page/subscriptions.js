/** The subscriptions of a durable topic, and their consumers. */
import { html } from './lit-html/lit-html.js';
import { repeat } from './lit-html/directives/repeat.js';
import { ageMs } from './clock.js';
import * as actions from './durable-actions.js';
import { age, cell, table } from './table.js';
import { count, duration, plural } from './words.js';

/**
 * @typedef {import('./durable.js').Controls} Controls
 * @typedef {import('./durable.js').Status} Status
 */

/**
 * @typedef {object} Consumer
 * @property {string} id
 * @property {string} peer
 * @property {string} dataCentre
 * @property {number} buckets
 * @property {number} running
 * @property {number} queued
 * @property {boolean} stuck
 */

/**
 * @typedef {object} Subscription
 * @property {string} name
 * @property {number} consumers
 * @property {number} lag
 * @property {number | null} oldestMs
 * @property {boolean} stalled
 * @property {number} blockedCount
 * @property {number} pendingRetries
 * @property {boolean} [reported] false if its numbers are unknown
 * @property {Consumer[]} members
 */

/** @typedef {Subscription & { label: string, ofDeadLetters: boolean, isLeaderless: boolean, expiresSoon: boolean }} ListedSubscription */

/** The share of the retention from which an unhandled event is highlighted. */
const NEAR_RETENTION = 0.8;

/** The age of its oldest unhandled event from which a subscription is slow, although it makes progress. */
const SLOW_MS = 60_000;

/** @param {Status} status */
export const lacksLeader = ({ order, leader, kafkaTopic }) => order === 'topic' && !leader && !kafkaTopic;

/** @type {(subscription: string, ofDeadLetters: boolean) => string} */
export const labelOf = (subscription, ofDeadLetters) => (ofDeadLetters ? `${subscription} (dead letters)` : subscription);

/**
 * Returns the subscriptions of a topic and those of its dead letters, which often have the same names.
 * @param {Status | null} status
 * @returns {ListedSubscription[]}
 */
export function allSubscriptions(status) {
  if (!status) {
    return [];
  }
  /** @type {(subscriptions: Subscription[], ofDeadLetters: boolean) => ListedSubscription[]} */
  const list = (subscriptions, ofDeadLetters) =>
    subscriptions.map((it) => ({
      ...it,
      label: labelOf(it.name, ofDeadLetters),
      ofDeadLetters,
      isLeaderless: lacksLeader(status),
      expiresSoon: !status.autoMaxAge && it.oldestMs !== null && ageMs(it.oldestMs) > NEAR_RETENTION * status.maxAgeMs,
    }));
  return [...list(status.subscriptions, false), ...list(status.deadLetterSubscriptions, true)];
}

/**
 * Returns why a subscription needs attention, or null. Without a leader, keepers do not know the running consumers.
 * @param {ListedSubscription} subscription
 */
export function troubleOf({ stalled, consumers, blockedCount, members, oldestMs, isLeaderless }) {
  const stuck = members.filter((member) => member.stuck).length;
  const cause = [
    blockedCount && plural(blockedCount, 'blocked event'),
    stuck && plural(stuck, 'stuck consumer'),
    isLeaderless ? 'the topic has no leader' : !consumers && 'no running consumer',
  ]
    .filter(Boolean)
    .join(', ');
  if (stalled || blockedCount) {
    return { state: stalled ? 'stalled' : 'blocked', cause: cause || 'no progress for over a minute' };
  }
  const waitedMs = oldestMs === null ? 0 : ageMs(oldestMs);
  return waitedMs > SLOW_MS ? { state: 'slow', cause: cause || `an event has waited for ${duration(waitedMs)}` } : null;
}

/** @param {ListedSubscription} subscription */
function stateOf(subscription) {
  if (subscription.reported === false) {
    return 'unknown: Kafka denies access to its group';
  }
  const { pendingRetries, consumers, members, isLeaderless } = subscription;
  const trouble = troubleOf(subscription);
  const notes = [
    trouble ? `${trouble.state}: ${trouble.cause}` : isLeaderless ? 'the topic has no leader' : !consumers && 'no running consumer',
    pendingRetries && `retrying ${plural(pendingRetries, 'dead letter')}`,
  ];
  // Beyond its limit of rows, a keeper only counts the consumers.
  return notes.filter(Boolean).join('; ') || (members.length ? 'ok' : 'unknown');
}

/**
 * @param {Status} status
 * @param {Controls} controls
 */
export function subscriptionTable(status, { button }) {
  const { name: topic } = status;
  const subscriptions = allSubscriptions(status);
  /** @param {ListedSubscription} subscription */
  const row = (subscription) => {
    const { name, label, ofDeadLetters, consumers, lag, oldestMs, isLeaderless, expiresSoon } = subscription;
    return html`<tr>
      <th scope="row"><bdi>${label}</bdi></th>
      <td class=${troubleOf(subscription) ? 'serious' : ''}>${stateOf(subscription)}</td>
      ${isLeaderless ? cell(count(null)) : cell(count(consumers), !consumers && lag > 0)} ${cell(count(lag))}
      ${cell(expiresSoon ? `${age(oldestMs)}, expires soon` : age(oldestMs), expiresSoon)}
      ${cell(
        ofDeadLetters
          ? ''
          : html`${button('Reset…', () => actions.reset(topic, name), name)}
            ${button('Delete…', () => actions.remove(topic, name), name)}`,
      )}
    </tr>`;
  };
  const rows = repeat(subscriptions, (/** @type {ListedSubscription} */ { label }) => label, row);
  return html`<div class="buttons">
      <h3 id="subscriptions" tabindex="-1">Subscriptions</h3>
      ${button('Create…', () => actions.create(topic), 'a subscription')}
    </div>
    ${
      subscriptions.length
        ? table('Subscriptions', ['Subscription', 'State'], ['Consumers', 'Lag', 'Oldest unhandled event', 'Actions'], rows)
        : html`<p>The topic has no subscriptions.</p>`
    }`;
}

/**
 * @param {Status} status
 * @param {Controls} controls
 */
export function consumerTable(status, controls) {
  const rows = allSubscriptions(status).flatMap(({ label, members }) =>
    members.map(
      ({ id, peer, dataCentre, buckets, running, queued, stuck }) =>
        html`<tr>
          <th scope="row">${controls.peer(peer)} <code>${id}</code></th>
          <td><bdi>${label}</bdi></td>
          <td><bdi>${dataCentre}</bdi></td>
          <td class=${stuck ? 'serious' : ''}>${stuck ? 'stuck: it takes no events' : 'ok'}</td>
          ${cell(count(buckets))} ${cell(count(running))} ${cell(count(queued))}
        </tr>`,
    ),
  );
  const texts = ['Consumer', 'Subscription', 'Data centre', 'State'];
  return rows.length ? html`<h3>Consumers</h3> ${table('Consumers', texts, [status.kafkaTopic ? 'Partitions' : 'Buckets (of 64)', 'Running', 'Queued'], rows)}` : '';
}

// Runs a NestJS service at the first URL and its caller at the second, and prints "ok NAME" for each exchange that works.
import 'reflect-metadata'
import assert from 'node:assert/strict'
import process from 'node:process'
import { Controller, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { ClientProxyFactory, Ctx, EventPattern, MessagePattern, NatsRecordBuilder, Payload, RpcException, Transport } from '@nestjs/microservices'
import { headers } from 'nats'
import { ReplaySubject, firstValueFrom, of, timeout, toArray } from 'rxjs'

const events = new ReplaySubject()

class Service {
  sum(numbers) {
    return numbers.reduce((sum, number) => sum + number)
  }

  count() {
    return of(1, 2, 3)
  }

  describe(_data, context) {
    return `${context.getSubject()} ${context.getHeaders().get('Tenant')}`
  }

  refuse() {
    throw new RpcException('closed')
  }

  note(event) {
    events.next(event)
  }
}

// Plain JavaScript has no syntax for decorators.
const patterns = {
  sum: MessagePattern({ cmd: 'sum' }),
  count: MessagePattern('count'),
  describe: MessagePattern('time.*'),
  refuse: MessagePattern('refuse'),
  note: EventPattern('user_created'),
}
for (const [name, decorate] of Object.entries(patterns)) {
  decorate(Service.prototype, name, Object.getOwnPropertyDescriptor(Service.prototype, name))
}
Payload()(Service.prototype, 'describe', 0)
Ctx()(Service.prototype, 'describe', 1)
Controller()(Service)
class Application {}
Module({ controllers: [Service] })(Application)

const at = (url) => ({ transport: Transport.NATS, options: { servers: [url] }, logger: false })
const service = await NestFactory.createMicroservice(Application, at(process.argv[2]))
await service.listen()
await service.unwrap().flush()
const caller = ClientProxyFactory.create(at(process.argv[3]))
const replies = (pattern, data) => firstValueFrom(caller.send(pattern, data).pipe(toArray(), timeout(20_000)))

const checks = {
  'an object pattern': async () => assert.deepEqual(await replies({ cmd: 'sum' }, [1, 2, 3]), [6]),
  'several replies': async () => assert.deepEqual(await replies('count', {}), [1, 2, 3]),
  'a wildcard and a header': async () => {
    const sent = headers()
    sent.set('Tenant', 'a')
    assert.deepEqual(await replies('time.eu', new NatsRecordBuilder({}).setHeaders(sent).build()), ['time.eu a'])
  },
  'an error': () => assert.rejects(replies('refuse', {}), { message: 'closed' }),
  'no responder': () => assert.rejects(replies('unserved', {}), /no subscribers/),
  'an event': async () => {
    caller.emit('user_created', 7)
    assert.equal(await firstValueFrom(events.pipe(timeout(20_000))), 7)
  },
}
for (const [name, check] of Object.entries(checks)) {
  try {
    await check()
    console.log('ok', name)
  } catch (failure) {
    process.exitCode = 1
    console.log(name, failure)
  }
}
await caller.close()
await service.close()

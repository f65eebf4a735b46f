// gRPC by hand on node:http2, for what no client library would send.

import { connect } from "node:http2"

const varint = (n) => (n < 128 ? [n] : [n % 128 + 128, ...varint(n >> 7)])

// Encodes [number, value] pairs; a value is an integer, a string or a Buffer.
export const encode = (...pairs) => Buffer.concat(pairs.flatMap(([number, value]) =>
  typeof value === "number"
    ? [Buffer.from([...varint(number * 8), ...varint(value)])]
    : [Buffer.from([...varint(number * 8 + 2), ...varint(Buffer.byteLength(value))]),
        Buffer.from(value)]))

// Returns the values of a field, in a message of only length-delimited fields.
export function values(message, number) {
  const found = []

  for (let at = 0; at < message.length;) {
    const tag = message[at++]
    let length = 0

    for (let shift = 0, more = true; more; shift += 7) {
      length |= (message[at] & 127) << shift
      more = message[at++] > 127
    }

    if (tag >> 3 === number) found.push(message.subarray(at, at + length))
    at += length
  }

  return found
}

export function frame(message, flag = 0, length = message.length) {
  const prefix = Buffer.alloc(5, flag)

  prefix.writeUInt32BE(length, 1)

  return Buffer.concat([prefix, message])
}

export async function* responses(stream) {
  let rest = Buffer.alloc(0)

  for await (const chunk of stream) {
    rest = Buffer.concat([rest, chunk])

    while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
      const end = 5 + rest.readUInt32BE(1)

      yield rest.subarray(5, end)
      rest = rest.subarray(end)
    }
  }
}

export const session = connect(`http://${process.env.GRPC_HOST}`, { maxSessionMemory: 200 })

// stream.status resolves to "CODE MESSAGE".
export function open(method, headers) {
  const stream = session.request({
    ":method": "POST", ":path": `/google.pubsub.v1.${method}`,
    "content-type": "application/grpc", te: "trailers", ...headers,
  })

  stream.status = new Promise((resolve) => {
    const check = (fields) => fields["grpc-status"]
      && resolve(`${fields["grpc-status"]} ${fields["grpc-message"] ?? ""}`.trim())

    stream.on("response", check).on("trailers", check)
      .on("error", (error) => resolve(error.message))
  })

  return stream
}

export const call = (method, body, headers) => open(method, headers).end(body).resume().status

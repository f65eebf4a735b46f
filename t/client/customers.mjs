// Customers' endpoints, which verify webhooks with unchanged libraries and their defaults.
// The libraries are in the folders $MODULES and $CUSTOMER_MODULES, and the secret is $SECRET.
//
//     POST /webhooks/NAME    the receivers
//     GET /accepted          by receiver, what its library returned for each event

import { createServer } from "node:http"
import { createRequire } from "node:module"
import { Socket } from "node:net"
import { text } from "node:stream/consumers"

Socket.prototype.connect = () => {
  console.error(new Error("a library tried to open a connection"))
  process.exit(1)
}

const { MODULES, CUSTOMER_MODULES, PORT, SECRET: secret } = process.env
const require = createRequire(`${CUSTOMER_MODULES}/`)

const { verifyWebhook } = require("@clerk/backend/webhooks")
const polar = require("@polar-sh/sdk/2026-10").webhooks
const olderPolar = require("polar-0.49/webhooks")
const Stripe = createRequire(`${MODULES}/`)("stripe")
const octokit = await import(`${MODULES}/node_modules/@octokit/webhooks/dist-bundle/index.js`)

/** @type {Record<string, string[]>} */
const accepted = { clerk: [], octokit: [], polar: [], stripe: [] }

const github = new octokit.Webhooks({ secret })
const middleware = octokit.createNodeMiddleware(github, { path: "/webhooks/octokit" })

github.onAny((/** @type {{ name: string, id: string }} */ { name, id }) => accepted.octokit.push(`${name} ${id}`))

/** @type {Record<string, (body: string, headers: Record<string, string>) => Promise<{ type: string }>>} */
const receivers = {
  clerk: (body, headers) => verifyWebhook(new Request("http://localhost/", { method: "POST", body, headers }), { signingSecret: secret }),
  polar: (body, headers) => {
    // Version 1 also accepts the decoded key, so only the older one shows that the text has signed.
    olderPolar.validateEvent(body, headers, secret)
    return polar.validateEvent(body, headers, secret)
  },
  stripe: (body, headers) => Stripe.webhooks.constructEvent(body, headers["stripe-signature"], secret),
}

createServer(async (request, response) => {
  const name = request.url?.split("/").pop() ?? ""

  if (name === "accepted") {
    response.setHeader("Content-Type", "application/json").end(JSON.stringify(accepted))
    return
  }
  if (await middleware(request, response)) return

  try {
    const event = await receivers[name](await text(request), /** @type {Record<string, string>} */ (request.headers))
    accepted[name].push(event.type)
    response.end()
  } catch (error) {
    response.writeHead(400).end(String(error))
  }
}).listen(Number(PORT), "127.0.0.1")

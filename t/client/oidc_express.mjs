// A push endpoint for t/pubsub/oidc_issuer_client.t. Auth0's middleware gets only
// the issuer and the audience, and does its own discovery.

import { createRequire } from "node:module"

const require = createRequire(`${process.env.MODULES}/`)
const express = require("express")
const { auth } = require("express-oauth2-jwt-bearer")

express()
  .use(auth({ issuerBaseURL: process.env.ISSUER, audience: "orders" }))
  .post("/", (request, response) => response.sendStatus(204))
  .listen(Number(process.env.PORT), "127.0.0.1")

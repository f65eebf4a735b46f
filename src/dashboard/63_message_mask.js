
// Hides credentials in the attributes of an enqueued request.

/**
 * queuectl and the module have the same rule, in ngx_queues_base_credential.h.
 * @param {string} name
 */
const namesCredential = (name) => /auth|cookie|credential|jwt|key|passw|secret|session|token/i.test(name) && !/idempotency/i.test(name)

/**
 * @param {[string, string]} attribute
 * @returns {[string, string]}
 */
function maskAttribute([name, value]) {
  if (name.startsWith("ezgh.header.") && namesCredential(name)) return [name, "(hidden)"]

  const start = value.indexOf("?") + 1
  if (name !== "ezgh.uri" || start === 0) return [name, value]

  const parameters = value.slice(start).split("&").map((parameter) => {
    const key = parameter.slice(0, parameter.indexOf("=") + 1)
    return namesCredential(key) ? `${key}(hidden)` : parameter
  })
  return [name, value.slice(0, start) + parameters.join("&")]
}

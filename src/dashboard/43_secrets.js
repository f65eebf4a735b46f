
// Signing secrets. The page generates them, so that a lost response neither hides a secret nor causes a second rotation.

const SECRET_BYTES = 32

// Like the server's, it reads the same in both alphabets of base64.
function newSecret() {
  for (;;) {
    const text = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(SECRET_BYTES))))
    if (!/[+/]/.test(text)) return `whsec_${text.replace(/=+$/, "")}`
  }
}

/** @param {string} secret */
function standardWebhooksForm(secret) {
  const text = secret.slice("whsec_".length).replaceAll("-", "+").replaceAll("_", "/")
  return `whsec_${text.padEnd(Math.ceil(text.length / 4) * 4, "=")}`
}

class SecretField {
  generated = newSecret()
  existing = field("signingSecret", "Existing signing secret", {
    wide: true, type: "password", hint: "Optional: a whsec_ secret that the endpoint already has. Leave empty to generate one.",
  })
  /** @type {{ secret: string, isUncertain: boolean } | null} */
  sent = null

  /**
   * @template T
   * @param {(signingSecret: string) => Promise<T>} request
   */
  async send(request) {
    const secret = this.existing.text || this.generated
    try {
      const response = await request(secret)
      this.sent = { secret, isUncertain: false }
      return response
    } catch (error) {
      if (/** @type {Refused} */ (error).isUncertain) this.sent = { secret, isUncertain: true }
      throw error
    }
  }

  /** @param {{ dialog: HTMLElement }} asked */
  showAfter({ dialog }) {
    dialog.addEventListener("close", () => { if (this.sent && !dialog.isConnected) showSecret(this.sent) })
  }
}

/** @param {{ secret: string, isUncertain: boolean }} sent */
function showSecret({ secret, isUncertain }) {
  /** @type {(label: string, action: string, value: string, hint: string) => HTMLElement[]} */
  const copyable = (label, action, value, hint) => [
    field(label, label, { value, hint, readonly: true, class: "secret", onfocus: (/** @type {any} */ event) => event.target.select() }).node,
    h("div", { class: "row" }, button(action, () => copy(value, "Secret"), "")),
  ]
  askIn({
    title: "Save this secret now", cancel: "I have saved it", isPinned: true,
    inside: [
      note(`${isUncertain ? "The response was lost, so deliveries may be signed with this secret. " : ""}The secret is shown only once. If you lose it, rotate it.`, "warn"),
      copyable("Signing secret", "Copy secret", secret, "Your endpoint uses this secret to verify webhook signatures."),
      copyable("Standard Webhooks secret", "Copy Standard Webhooks secret", standardWebhooksForm(secret),
        "The same secret in the form that Standard Webhooks libraries require."),
    ],
  })
}

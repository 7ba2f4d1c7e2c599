import type { MeterProvider, TracerProvider } from '@opentelemetry/api'
import type { TelemetryEvent } from './tidelock.js'

/** Returns a hook for the option `telemetry` that records metrics and spans. The default providers are the global ones. */
export function openTelemetry (
  providers?: { meterProvider?: MeterProvider | undefined, tracerProvider?: TracerProvider | undefined }
): (event: TelemetryEvent) => void

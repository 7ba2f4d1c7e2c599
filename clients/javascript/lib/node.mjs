/** Imports the modules that node.js would require. */
import async_hooks from 'node:async_hooks'
import crypto from 'node:crypto'
import diagnostics_channel from 'node:diagnostics_channel'
import events from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import perf_hooks from 'node:perf_hooks'
import process from 'node:process'
import timers from 'node:timers'
import tls from 'node:tls'
import url from 'node:url'
import util from 'node:util'
import imports from './node-imports.js'

imports.modules = {
  async_hooks, crypto, diagnostics_channel, events, fs, net, os, path, perf_hooks, process, timers, tls, url, util
}

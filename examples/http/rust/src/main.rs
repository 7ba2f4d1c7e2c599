//! Holds a lock over HTTP, and copies the configuration /app/colour to /report until the lock is lost.
//!
//!     TIDELOCK_URL=http://127.0.0.1:PORT cargo run
use serde_json::Value;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

fn api(method: &str, path: &str, lease: Option<&str>, body: &str) -> Result<Value> {
    let url = format!("{}/v1/{path}", std::env::var("TIDELOCK_URL")?);
    let mut request = ureq::http::Request::builder().method(method).uri(url);
    if let Some(lease) = lease {
        request = request.header("Tidelock-Lease", lease);
    }
    Ok(ureq::run(request.body(body)?)?.body_mut().read_json()?)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn work(lease: &str) -> Result<()> {
    loop {
        let mut seen = api("GET", "nodes/app/colour?recursive", None, "")?;
        let colour = text(&seen["nodes"][0]["data"]);
        // The servers reject this write once the lock is lost.
        api("PUT", "nodes/report", Some(lease), colour)?;
        println!("reported {colour}");

        // Each poll ends well within the lease's time to live.
        while seen["events"][0].is_null() {
            let cursor = text(&seen["cursor"]);
            let poll = format!("watch?path=/app/colour&cursor={cursor}&wait=30s");
            seen = api("GET", &poll, None, "")?;
            api("POST", &format!("leases/{lease}/renew"), None, "")
                .inspect_err(|_| println!("lost the lock"))?;
        }
    }
}

fn main() -> Result<()> {
    let grant = api("POST", "locks/locks/report?ttl=2m&wait=50s", None, "")?;
    let lease = text(&grant["lease"]);
    println!("holding the lock with token {}", text(&grant["token"]));
    let outcome = work(lease);
    api("DELETE", &format!("leases/{lease}"), None, "")?;
    outcome
}

//! `crowd ENDPOINT CALLS ROUNDS`: etcd-client (tonic, hyper, h2) repeatedly makes CALLS concurrent calls on one
//! connection.
use etcd_client::Client;

#[tokio::main]
async fn main() {
    let [endpoint, calls, rounds]: [String; 3] = std::env::args().skip(1).collect::<Vec<_>>().try_into().unwrap();
    let client = Client::connect([endpoint], None).await.unwrap();
    let calls: usize = calls.parse().unwrap();
    let mut failed = 0;
    for _ in 0..rounds.parse().unwrap() {
        let begun: Vec<_> = (0..calls)
            .map(|i| {
                let mut kv = client.kv_client();
                tokio::spawn(async move {
                    let key = format!("rust/{i}");
                    if i % 2 == 0 {
                        kv.put(key, "x", None).await.map(drop)
                    } else {
                        kv.get(key, None).await.map(drop)
                    }
                })
            })
            .collect();
        for call in begun {
            if let Err(error) = call.await.unwrap() {
                failed += 1;
                if failed < 4 {
                    println!("{error}");
                }
            }
        }
    }
    println!("{failed} failed");
    std::process::exit((failed > 0) as i32);
}

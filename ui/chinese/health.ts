/** Chinese for the findings, the overview and the events. */
export const healthTexts = {
  'member removed': '成员已移除',
  starting: '正在启动',
  'Members up': '在线成员',
  'of {n}': '共 {n}',
  'No data is lost while a member is down, but the cluster tolerates one failure fewer.':
    '成员停机不会丢失数据，但可容忍的故障数少了一个。',
  Leader: '领导者',
  'The cluster cannot accept writes without a leader.': '没有领导者就无法写入。',
  'Leader changes': '领导者更换',
  '{name}, {period}': '{name}，{period}',
  'Common causes are a slow disk, an overloaded host or packet loss. Each leader change pauses writes for a second or two.':
    '常见原因是磁盘慢、机器繁忙或网络丢包。每次更换会使写入停顿一两秒。',
  'Lagging members': '落后的成员',
  'A member is lagging if it is more than {n} writes behind or is receiving a snapshot. It cannot take over from a failed member.':
    '缺少 {n} 次以上写入或正在接收快照的成员视为落后，它无法接替其他成员。',
  'Every write waits for a disk sync. Give each member a dedicated SSD.':
    '每次写入都要等待它。请为成员配备独立的 SSD。',
  'Follower latency, p99': '跟随者应答 p99',
  'The network round trip plus the disk sync of a follower.': '跟随者的网络和磁盘耗时之和。',
  'Failed writes': '失败的写入',
  'These writes timed out before they were committed, or were lost in a leader change.':
    '未能及时提交，或随领导者一起丢失的写入。',
  'Space used': '已用空间',
  'Once the quota is reached, all writes are rejected.': '达到配额后，所有写入都会被拒绝。',
  'Reclaimable space': '可回收空间',
  'Defragmentation would return {size} to the file system.': '可归还文件系统 {size}。',
  '{n} min': '{n} 分钟',
  '{n} h': '{n} 小时',
  'Waiting for this member': '正在等待此成员',
  'No action needed.': '无需操作。',
  'Any problems will appear on this page.': '需要关注的内容都在本页。',
  Checks: '检查',
  'all {n} passing': '{n} 项全部通过',
  '{bad} of {n} failing': '{n} 项中 {bad} 项未通过',
  'Show failing only': '只看未通过的',
  'Show all': '全部显示',
  'value and limit': '当前值与上限',
  failing: '未通过',
  passing: '通过',
  'Timeline of a write': '一次写入的时间图',
  'no writes in the last 10 min': '最近 10 分钟没有写入',
  'last write, {ago} ago': '最近一次写入，{ago}前',
  'median over the last second': '最近一秒的中位数',
  'committed after {ms} ms': '{ms} 毫秒后提交',
  'committed after {ms} ms: on {quorum} of {all} members': '{ms} 毫秒后提交：{all} 个中的 {quorum} 个已持有',
  'Leader latency': '领导者延迟',
  'until persisted by a quorum': '直到多数成员写入磁盘',
  Writes: '写入',
  Reads: '读取',
  'puts, deletes, transactions': '写入、删除、事务',
  ranges: '范围查询',
  rate: '速率',
  'Disk sync': '磁盘同步',
  'p99 per member': '各成员的 p99',
  'Plot {name}': '绘制 {name}',
  'Not responding': '无应答',
  'leader, term {term}': '领导者，任期 {term}',
  '{n} of {all} connected': '{all} 个中 {n} 个已连接',
  'responds in {ms}': '{ms} 内应答',
  'on disk in {ms} ms': '{ms} 毫秒落盘',
  'Receiving a snapshot': '正在接收快照',
  'Up to date': '已同步',
  '{n} behind': '落后 {n}',
  'leader for 10+ min': '已领导 10 分钟以上',
  'leader for {time}': '已领导 {time}',
  Space: '空间',
  '{size} is free and will be reused.': '其中 {size} 空闲，会被重复使用。',
  'A growth estimate needs ten minutes of data.': '需要十分钟才能判断增长速度。',
  'The database is not growing.': '没有增长。',
  'Growing by {size} per day, based on the last {time}.': '按最近 {time}计算，每天增长 {size}。',
  'full in {time}': '{time}后用满',
  'not full within a year': '一年内不会用满',
  'The last 10 minutes.': '最近 10 分钟。',
  '{name} elected': '{name} 领导',
  corrupt: '数据不一致',
  'Data on {name} differs from the rest of the cluster.': '{name} 的数据与其他成员不同。',
  'The cluster rejects writes until the data is consistent again.': '在成员重新一致之前，集群拒绝写入。',
  Alarm: '警报',
  'Replace {name} with a new member': '用新成员替换 {name}',
  'no leader': '无领导者',
  'Time without a leader': '无领导者时长',
  'typically 1 to 2 s': '通常 1 到 2 秒',
  'Start {names}': '启动 {names}',
  'Wait 10 s': '等待 10 秒',
  'Restore connectivity between the members': '让成员能够互相连接',
  'no space': '空间已满',
  'Out of space. Writes are rejected.': '空间已满，写入被拒绝。',
  'of a {quota} quota': '配额 {quota}',
  'Reclaim space from old revisions': '释放旧历史占用的空间',
  'To prevent a recurrence, start the members with --auto-compaction-retention=1h.':
    '为避免再次发生，请用 --auto-compaction-retention=1h 启动成员。',
  '{names} unreachable': '{names} 无应答',
  'No response from {names}.': '{names} 没有应答。',
  'Reads and writes continue. {n} more can fail.': '读写照常。还可容忍 {n} 个故障。',
  '{name} behind': '{name} 落后',
  '{name} is far behind.': '{name} 严重落后。',
  '{name} is behind by': '{name} 落后',
  writes: '次写入',
  'Check the disk and network of {name}': '为 {name} 提供跟得上的磁盘和网络',
  'Do not stop another member until it has caught up.': '在它追上之前，不要停止其他成员。',
  'nearly full': '空间将满',
  'Nearly out of space.': '空间即将用尽。',
  healthy: '正常',
  'Healthy. {name} is the leader.': '一切正常，{name} 领导。',
  '99% of writes within {ms} ms': '99% 的写入在 {ms} 毫秒内',
  'This is the only member. Reads and writes stop whenever it is down.': '它是唯一的成员。它停机时无法读写。',
  'Both members have every write. If one fails, writes stop.': '两个成员都持有全部写入。任一故障，写入就会停止。',
  'All {n} members have every write. The cluster tolerates one failure.':
    '{n} 个成员都持有全部写入。任意一个故障都不影响服务。',
  'All {n} members have every write. The cluster tolerates {spare} failures.':
    '{n} 个成员都持有全部写入。任意 {spare} 个故障都不影响服务。',
  'Hide explanation': '隐藏说明',
  Explain: '说明',
  'The leader receives a write, saves it to disk and sends it to the followers.':
    '写入到达领导者，它写入自己的磁盘并发送给其他成员。',
  'Each follower saves it to disk and acknowledges it.': '其他成员写入各自的磁盘并应答。',
  'Once a majority has it on disk, the write is committed: it cannot be lost, and the client gets its response.':
    '多数成员落盘后即为已提交：不会丢失，客户端得到应答。',
  'The vertical line marks the leader latency. A long bar means a slow disk, and a shallow arrow means a slow network.':
    '竖线到左侧的距离就是领导者延迟。条形长说明磁盘慢，斜线平缓说明网络慢。',
  'Each time is a separate median, so the line can come before a majority of the bars have ended.':
    '各项时间分别取中位数，因此竖线可能出现在多数条形结束之前。',
  'Fix in the dashboard': '在这里执行',
  '{name} runs etcd, which does not report latency': '{name} 运行的是 etcd，不提供此数据',
  'the leader is not responding': '领导者没有响应',
  'the leader runs etcd, which does not report timings': '领导者运行的是 etcd，不提供耗时',
  'Runs etcd': '运行 etcd',
  'All members are responding.': '所有成员均有应答。',
  'Data consistency': '数据一致性',
  match: '一致',
  mismatch: '不一致',
  'Will be compared after the next compaction.': '将在下次压缩后比较。',
  'Compared at revision {n}.': '在修订版 {n} 处比较。',
  'The members have different data.': '各成员的数据不一致。',
  'data mismatch': '数据不一致',
  'Data compared at revision': '比较数据的修订版',
  'hashes differ': '哈希不一致',
  'Find the member with the correct data': '找出数据正确的成员',
  'Compare the hashes of all members:': '查看哪些成员不同：',
  isolated: '被隔离',
  '{name} cannot reach any voter.': '{name} 无法连接任何投票成员。',
  '{name} cannot reach any other member.': '{name} 无法连接任何其他成员。',
  'It cannot accept writes. If the other members can reach each other, they continue without it.':
    '它不接受写入。如果其他成员能互相连接，它们会继续工作。',
  'Check the cluster from another member': '从其他成员查看集群',
  'If it loads, fix the network of {name}. Test from its host:': '能打开？请修复 {name} 的网络。在它的机器上：',
  'If none loads, the other members are down. Start them.': '都打不开？说明它们已停机，请启动它们。',
  'no quorum': '无法定人数',
  'Another cluster expects a member at the peer URL of {name}.': '另一个集群认为 {name} 的对等 URL 上应有它的成员。',
  'This member is a cluster of one. If it has lost its volume, it serves other data than its old peers. Its log names the caller.':
    '该成员是单成员集群。如果它丢失了数据卷，它提供的数据就与原来的其他成员不同。它的日志记录了呼叫方。',
  "If it belongs to that cluster, stop it, keep its data directory, and see 'Replace a member' in docs/how-to/recovery.md.":
    '如果它属于那个集群，请停止它，保留其数据目录，并参阅 docs/how-to/recovery.md 中的“Replace a member”。',
  'Otherwise, remove this address from that cluster.': '否则，请从那个集群中移除此地址。',
  'No quorum. Writes are blocked.': '未达法定人数，写入等待中。',
  'Voters responding: {up} of {all}. A quorum needs {needed}.': '{all} 个投票成员中有 {up} 个应答，需要 {needed} 个。',
  '{name}: slow disk': '{name}：磁盘慢',
  'The disk of {name} is slow.': '{name} 的磁盘很慢。',
  'Every write has to wait for it.': '每次写入都要等待它。',
  'Writes are not slowed yet. If another member fails, every write may have to wait for this disk.':
    '写入速度取决于其他成员的磁盘。如果其中一个故障，每次写入都要等待它。',
  'should be below 10 ms': '应低于 10 毫秒',
  'Give {name} a faster disk': '为 {name} 更换足够快的磁盘',
  'In the meantime, transfer leadership:': '在此之前，让其他成员担任领导者：',
  'Recent metrics': '最近的数据',
  '{about} became the leader.': '{about} 成为领导者。',
  '{about} was added.': '已添加 {about}。',
  '{about} was promoted.': '{about} 获得投票权。',
  '{about} was removed.': '已移除 {about}。',
  'Alarm {about} was raised.': '触发了 {about} 告警。',
  'Alarm {about} was disarmed.': '已解除 {about} 告警。',
  'The history was compacted to revision {about}.': '已清除修订版 {about} 之前的历史。',
  Events: '最近的事件',
  'A certificate of {name} expired {agoSeconds} ago.': '{name} 的一份证书已于 {agoSeconds}前过期。',
  'It is set by {flag}. New connections that depend on it are rejected.':
    '即 {flag} 中的证书。依赖它的新连接会被拒绝。',
  'A certificate of {name} expires in {leftSeconds}.': '{name} 的一份证书将在 {leftSeconds}后过期。',
  'It is set by {flag}. Once it expires, new connections that depend on it will be rejected.':
    '即 {flag} 中的证书。过期后，依赖它的新连接会被拒绝。',
  'Issue a new certificate and replace the file. The member reloads it without a restart.':
    '签发新证书，并替换该文件。成员会重新读取，无需重启。',
  'Get a new certificate and pass it with {flag}.': '请获取新证书，并用 {flag} 指定。',
  'Your certificate in {flag} expired {agoSeconds} ago.': '您在 {flag} 中的证书已于 {agoSeconds}前过期。',
  'Your certificate in {flag} expires in {leftSeconds}.': '您在 {flag} 中的证书将在 {leftSeconds}后过期。',
  'Delete other files on that disk, or expand it. Do not delete files in the data directory.':
    '删除该磁盘上的其他文件，或扩容磁盘。不要删除数据目录中的文件。',
  'member/damaged holds {setAsideBytes} left over from a repair. Move it to another disk, and keep it until you know that no data is missing.':
    '目录 member/damaged 中是修复时移出的文件，共 {setAsideBytes}。请将其移到另一块磁盘，并保留到确认没有数据丢失为止。',
  'Or shrink the database, which uses {dataBytes}. Delete keys that you no longer need:':
    '或者缩小数据库，它占用 {dataBytes}。删除不再需要的键：',
  'If that frees too little, delete keys that you no longer need, or raise --quota-backend-bytes on all members.':
    '如果释放的空间不够，请删除不再需要的键，或在所有成员上调高 --quota-backend-bytes。',
  'Deleting raises the revision, so run quoratectl doctor afterwards to get the revision to compact to. Then compact:':
    '删除会提高修订版本号，请随后运行 quoratectl doctor 获取要压缩到的修订版本，然后丢弃旧的修订版本：',
  'Reclaim the space:': '释放它们占用的空间：',
  'The cluster rejects writes, although the database is below its quota.': '数据库未达到配额，但集群拒绝写入。',
  'The history of {name} conflicts with that of another member.': '{name} 的历史与其他成员冲突。',
  'It has stopped at revision {own}, and raises CORRUPT, so the cluster rejects writes. The others are at revision {others}. Each side may have acknowledged writes that the other lacks.':
    '它已停在修订版本 {own} 并触发 CORRUPT，因此集群拒绝写入。其他成员位于修订版本 {others}。双方都可能有对方缺少的已确认写入。',
  'It has stopped at revision {own}. The others are at revision {others}, and may have lost acknowledged writes that it still has.':
    '它已停在修订版本 {own}。其他成员位于修订版本 {others}，可能丢失了它仍保存的已确认写入。',
  'The replicas leave no room for another learner on {name}.': '只读副本已占满 {name} 上的学习者名额。',
  'A lost voter cannot be replaced by way of a learner.': '无法通过学习者替换丢失的投票成员。',
  '{name} runs with --replica, but is a voter.': '{name} 以 --replica 运行，但它是投票成员。',
  'It counts toward the quorum, so writes can depend on it. This happens after a restore or a promotion.':
    '它计入法定人数，因此写入可能依赖于它。恢复备份或提升成员后会出现这种情况。',
  'If it should vote, restart it without --replica.': '如果它应当投票，请去掉 --replica 后重启。',
  'To make it a replica again, remove it:': '要让它重新成为只读副本，请先移除它：',
  'Move its data directory aside, and start it with the settings that this prints:':
    '移走它的数据目录，再用此命令输出的设置启动它：',
  "The peer port of {name} accepts clients' certificates.": '{name} 的对等端口接受客户端证书。',
  'Unless the cluster has users and all members prove who they are, any client with a certificate can read all data there.':
    '除非集群启用了用户且所有成员都提供身份证明，否则任何持有证书的客户端都能从中读取全部数据。',
  "If the peer URLs use http, first follow 'Enable TLS on a running cluster', because restarts alone would cost the quorum. Restart one member at a time with --peer-trusted-ca-file and the common names of all members' certificates in --peer-cert-allowed-cn, or give the members their own CA: see docs/how-to/tls.md.":
    '如果成员间的 URL 使用 http，请先按“Enable TLS on a running cluster”操作，仅靠重启会失去法定人数。请设置 --peer-trusted-ca-file，在 --peer-cert-allowed-cn 中列出所有成员证书的通用名称并逐个重启成员，或为成员使用单独的 CA：见 docs/how-to/tls.md。',
  'With the Helm chart, set tls.peerCommonName. With the manifests, apply deploy/kubernetes/tls-closed.':
    '使用 Helm chart 时，请设置 tls.peerCommonName。使用清单文件时，请应用 deploy/kubernetes/tls-closed。',
  'Authentication is enabled for the v2 API, but not for v3.': 'v2 API 已启用认证，但 v3 尚未启用。',
  'Any client can use the v3 API, and fill the quota that both APIs share.':
    '任何客户端都可以使用 v3 API，并占满两个 API 共用的配额。',
  "With the password of v2's root, create v3 users for root and for any v3 clients:":
    '使用 v2 的 root 密码，为 root 和各 v3 客户端创建 v3 用户：',
  'Voting members: {n}. If one fails, writes stop.': '投票成员共 {n} 个。任何一个故障，写入都会停止。',
  'Voters up': '在线投票成员',
  'Non-voters up': '在线非投票成员',
  'Voting members: {n}, of which {spare} can fail.': '投票成员共 {n} 个，可容忍 {spare} 个故障。',
  'Restart one member at a time with --max-learners={n} or more.':
    '请逐个重启成员，并将 --max-learners 设为 {n} 或更大。',
  'Keep the files of all members, and choose which history to keep: see docs/how-to/recovery.md.':
    '请保留所有成员的文件，并选择要保留的历史：参见 docs/how-to/recovery.md。',
  'conflicting histories': '历史冲突',
  'Choose which history to keep': '选择要保留的历史',
  '{name} does not have enough disk space to repair its data.': '{name} 的磁盘空间不足，无法修复数据。',
  'It needs about {neededBytes} and has {freeBytes} free. The repair resumes automatically when there is enough space.':
    '约需 {neededBytes}，剩余 {freeBytes}。有空间后，修复会自动继续。',
  'Do not stop another member in the meantime.': '在此期间，不要停止其他成员。',
  'The disk of {name} is full.': '{name} 的磁盘已满。',
  '{freeBytes} of {diskBytes} free. The cluster rejects writes.': '共 {diskBytes}，剩余 {freeBytes}。集群拒绝写入。',
  'The alarm ends by itself once a quorum has room. If it stays, disarm it:':
    '多数成员空间充足后，告警会自动解除。若未解除，请手动解除：',
  'The disk of {name} is nearly full.': '{name} 的磁盘快满了。',
  '{freeBytes} of {diskBytes} free. Once it is full, this member cannot write.':
    '可用 {freeBytes}，共 {diskBytes}。写满后，该成员将无法写入。',
  '{name} is repairing its data.': '{name} 正在修复数据。',
  'Wait for it to finish, and do not stop another member.': '请等待，不要停止其他成员。',
  "See the member's log for what was damaged. {detail}": '其日志记录了损坏的内容。{detail}',
  'It is waiting for another member to provide a copy.': '它正在等待其他成员提供副本。',
  'It has received {receivedBytes} of about {totalBytes} from another member.':
    '已从其他成员接收 {receivedBytes}，共约 {totalBytes}。',
  'It is loading the copy that it received from another member.': '已收到其他成员的副本，正在加载。',
  'It has loaded a new copy and is catching up on recent writes.': '已有新副本，正在追赶最新的写入。',
  '{name} found damaged data on its disk.': '{name} 发现磁盘上的数据损坏。',
  '{name} has quarantined data that differed from that of the other members.': '{name} 隔离了与其他成员不一致的数据。',
  'It may include acknowledged writes that the cluster now lacks.': '其中可能包含已确认、但集群现在缺少的写入。',
  'To read them, run this in the data directory of {name}, and restore each differs.db elsewhere:':
    '要读取这些写入，请在 {name} 的数据目录中运行以下命令，再将每个 differs.db 恢复到别处：',
  'Write back what is missing, and then delete member/damaged.': '补写缺少的数据，然后删除 member/damaged。',
  '{name}: quarantined writes': '{name}：写入被隔离',
  'Check the quarantined data of {name}': '检查 {name} 被隔离的数据',
  'Damaged files since startup: {n}.': '启动以来损坏的文件：{n} 个。',
  "The member's log lists the damaged files and whether they were repaired.": '其日志列出了这些文件，以及是否已修复。',
  'Check the disk, because corruption tends to recur:': '请检查磁盘，损坏过数据的磁盘往往会再次出错：',
  "Raise the memory limit of the member's container or service, and restart the member.":
    '提高其容器或服务的内存上限，然后重启。',
  'Or delete keys. A compaction does not free the keys deleted in the latest revision, so delete or update one more key afterwards.':
    '或者删除键。压缩会保留最新修订版本中删除的键，因此之后请再删除或更新一个键。',
  'If no key is left to delete or update, disarm any alarm and write a placeholder key instead:':
    '如果已没有任何键，请解除告警并写入一个占位键：',
  'New keys are rejected, because the disk of {name} is nearly full.': '{name} 的磁盘即将写满，新键被拒绝。',
  '{freeBytes} of {diskBytes} free. Updates and deletes still work. New keys are accepted again once there is room.':
    '可用 {freeBytes}，共 {diskBytes}。更新和删除仍可进行。空间充足后自动恢复。',
  'The data is close to filling the memory of {name}.': '数据即将占满 {name} 的内存。',
  'It needs {usedBytes} of the {limitBytes} available for it. Beyond that, this member may be killed. When most members are near their limits, the cluster rejects new keys.':
    '数据需要 {usedBytes}，上限 {limitBytes}。超过上限后，该成员可能被终止。多数成员接近上限时，集群会拒绝新键。',
  'New keys are rejected, because {name} is low on memory.': '{name} 内存不足，新键被拒绝。',
  'The data needs {usedBytes} of the {limitBytes} available for it. Updates and deletes still work. New keys are accepted again once there is room.':
    '数据需要 {usedBytes}，上限 {limitBytes}。更新和删除仍可进行。空间充足后自动恢复。',
  'The data fills the memory of {name}.': '数据已占满 {name} 的内存。',
  'It needs {usedBytes} of the {limitBytes} available for it. The cluster rejects writes.':
    '数据需要 {usedBytes}，上限 {limitBytes}。集群拒绝写入。',
  '{name} is nearly out of memory.': '{name} 的内存即将耗尽。',
  'It is using {usedBytes} of its {limitBytes} limit. It will be killed if it reaches the limit.':
    '已用 {usedBytes}，上限 {limitBytes}。达到上限时，系统会终止它。',
  "Raise the memory limit of the member's container or service.": '提高其容器或服务的内存上限。',
  'The heap of {name} is nearly full.': '{name} 的堆快满了。',
  'It is using {usedBytes} of its {limitBytes} limit. It will crash if it reaches the limit.':
    '已用 {usedBytes}，上限 {limitBytes}。达到上限时，它会崩溃。',
  'The peer certificate of {name} is rejected by {others}.': '{name} 的对等证书被 {others} 拒绝。',
  'These members are running, but cannot connect to each other.': '这些成员都在运行，但无法互相连接。',
  'Search their logs for "rejected connection on peer endpoint".':
    '在它们的日志中搜索 "rejected connection on peer endpoint"。',
  'The certificate must cover the host in its peer URL, and be signed by a CA in their --peer-trusted-ca-file.':
    '证书必须包含其对等 URL 中的主机，并由它们的 --peer-trusted-ca-file 中的 CA 签发。',
  '{name} cannot verify {others} at the listed peer URLs.': '{name} 无法通过成员列表中的对等 URL 验证 {others}。',
  'In a cluster with users, a member rejects the peers that it cannot connect to.':
    '集群启用用户后，成员会拒绝它无法主动连接的对等成员。',
  'Let {name} connect to those URLs. If a member has moved, run quoratectl member update.':
    '请让 {name} 能够连接这些 URL。如果有成员的地址已变更，请运行 quoratectl member update。',
  'If a firewall prevents that, or a majority has moved, or all peers of {name} were replaced, restart {name} with --allow-unproven-peers. That opens its peer port to anyone: see docs/how-to/recovery.md.':
    '如果防火墙不允许连接、多数成员的地址已变更，或 {name} 的所有对等成员都已被替换，请使用 --allow-unproven-peers 重启 {name}。这会向所有人开放它的对等端口：见 docs/how-to/recovery.md。',
  '{name} runs with --allow-unproven-peers.': '{name} 正在使用 --allow-unproven-peers 运行。',
  'Anyone who can connect to the peer port can read and change all data without a login.':
    '任何能连接对等端口的人无需登录即可读取和修改全部数据。',
  'Once the members can reach each other at their listed peer URLs, restart without the flag.':
    '当各成员能通过成员列表中的对等 URL 互相访问后，请去掉该参数并重启。',
  'Otherwise, close the port with a firewall or with certificates: see docs/how-to/tls.md.':
    '否则，请用防火墙或证书封闭该端口：见 docs/how-to/tls.md。',
  'The peer port of {name} is open, because a member does not prove who it is.':
    '{name} 的对等端口处于开放状态，因为有成员不提供身份证明。',
  'Upgrade or remove the members that run etcd or an older release. An upgrade counts once the others have reached that member at its peer URL.':
    '请升级或移除运行 etcd 或旧版本的成员。只有其他成员通过对等 URL 访问到该成员后，升级才会生效。',
  'The peer URL of {name} in the member list differs from the one in its flags.':
    '成员列表中 {name} 的对等 URL 与其启动参数不一致。',
  'Other members, including new ones, look for it at {listed}.': '其他成员（包括新成员）会通过 {listed} 连接它。',
  'If it has moved:': '如果它的地址已变更：',
  'Otherwise, correct its --initial-advertise-peer-urls.': '否则，请更正它的 --initial-advertise-peer-urls。',
  'If the member runs from the npm package, also raise --max-old-space-size in NODE_OPTIONS.':
    '如果它通过 npm 包运行，还需在 NODE_OPTIONS 中调高 --max-old-space-size。',
  '{name} is running out of file descriptors.': '{name} 的文件描述符即将耗尽。',
  'It is using {n} of {limit}. Near the limit, it rejects new connections.':
    '已用 {n} 个，上限 {limit}。接近上限时，它会拒绝连接。',
  "Raise the member's open file limit, or find the client that is opening so many connections.":
    '提高其打开文件数上限，或找出建立大量连接的客户端。',
  'Backups are failing on {name}.': '{name} 上的备份失败。',
  'No member has a record of a successful backup.': '没有成员知道任何成功的备份。',
  'Changes were last saved {agoSeconds} ago.': '上次保存变更是在 {agoSeconds}前。',
  'Check that the --backup-to directory or bucket exists and that the members can write to it.':
    '请检查 --backup-to 的目录或存储桶是否存在，以及成员是否有写入权限。',
  'Members have different backup settings.': '各成员的备份设置不一致。',
  'The backup may stop or change when another member takes over.': '其他成员接管时，备份可能停止或发生变化。',
  'Give all members the same --backup-* flags and the same encryption key.':
    '请为所有成员设置相同的 --backup-* 参数和相同的加密密钥。',
  'The clock on {name} differs from the other members by more than a second.': '{name} 的时钟与其他成员相差超过一秒。',
  'Unless most clocks agree, new writes can be restored only by revision, not by time.':
    '如果多数时钟不一致，新的写入只能按修订版本恢复，不能按时间恢复。',
  'Tokens and certificates may be rejected as expired or not yet valid.': '令牌和证书可能因已过期或尚未生效而被拒绝。',
  'Synchronize the clocks, for example with NTP.': '请同步时钟，例如使用 NTP。',
  'backup settings differ': '备份设置不一致',
  'Give all members the same backup settings': '统一所有成员的备份设置',
  'clocks differ': '时钟不一致',
  'Synchronize the clocks': '同步时钟',
  'backup failing': '备份失败',
  'No backup has succeeded for {agoSeconds}.': '已有 {agoSeconds}没有成功的备份。',
  'If all members were lost now, every change since the last backup would be lost.':
    '如果此刻所有成员都丢失，这段时间的变更也会丢失。',
  'Search the member logs for "backup failed".': '在各成员的日志中查找 "backup failed"。',
  'No backup has been verified for {agoSeconds}.': '已有 {agoSeconds}没有通过验证的备份。',
  'Backups are being written, but they may not be restorable.': '备份仍在写入，但不确定能否恢复。',
  'Run the verification manually to see the error:': '手动验证，查看失败原因：',
  'Old revisions are not being compacted.': '旧修订版本未被压缩。',
  'At least {n} are retained. The database will grow with every write until it is full.':
    '至少保留了 {n} 个。数据库会随每次写入增长，直至写满。',
  'Compact the history:': '丢弃旧修订版本：',
  'The database of {name} has {unusedBytes} of reclaimable space.': '{name} 的文件中有 {unusedBytes} 未使用。',
  'The leader has changed {n} times in the last few minutes.': '最近几分钟内，领导者更换了 {n} 次。',
  '{n} writes have failed in the last few minutes.': '最近几分钟内，有 {n} 次写入失败。',
  '{name} is waiting for disk space.': '{name} 正在等待磁盘空间。',
  'It cannot store writes. It exits if the other members can commit without it, and otherwise resumes once it has room.':
    '它无法保存写入。如果其他成员没有它也能提交，它会退出；否则会在有空间后恢复。',
  'The disk of {name} has stalled.': '{name} 的磁盘已停止响应。',
  'A write has been waiting for {waitSeconds}. Writes and linearizable reads through this member time out.':
    '一次写入已等待 {waitSeconds}。经由该成员的写入和线性一致读会超时。',
  'Check whether its volume is full, frozen or detached:': '请检查它的卷是否已满、被冻结或已断开：',
  '{name} takes {n} ms to respond to the leader.': '{name} 应答领导者需要 {n} ms。',
  'Check its disk, network and log.': '请检查它的磁盘、网络和日志。',
  'The thread of {name} is saturated, and spends {n}% of its time in the class {class}.':
    '{name} 的线程已饱和，{n}% 的时间用于 {class} 类工作。',
  'Requests wait longer. More cores do not help, because a member serves them on one thread.':
    '请求的等待时间会变长。成员只用一个线程处理请求，增加核数没有帮助。',
  'That is network I/O, TLS, Raft and short requests. Spread clients over all members, or move reads to replicas.':
    '这部分是网络 I/O、TLS、Raft 和短请求。请把客户端分散到所有成员，或把读请求转到只读副本。',
  'That is applying writes, which every member does. Write less, or delete in smaller ranges.':
    '这部分是应用写入，每个成员都要执行。请减少写入，或按更小的范围删除。',
  'That is sending events to watchers. Spread watchers over all members, or put a gRPC proxy or replicas in front.':
    '这部分是向监听者发送事件。请把监听者分散到所有成员，或在前面部署 gRPC 代理或只读副本。',
  'That is requests that arrive faster than they are served, usually reads. Cache them with a watch, or move them to replicas.':
    '这部分是来不及处理而排队的请求，通常是读请求。请用监听来缓存，或把它们转到只读副本。',
  'That is large lists and snapshots for clients. List less often, or move those clients to replicas.':
    '这部分是客户端的大范围读取和快照。请降低读取频率，或把这些客户端转到只读副本。',
  'That is compaction and hash checks. They end by themselves, and requests get their share meanwhile.':
    '这部分是压缩和哈希校验。它们会自行结束，期间请求仍能得到应有的份额。',
  'A two-member cluster stops if either member fails.': '两个成员的集群，任一成员故障都会导致停止。',
  'A three-member cluster tolerates one failure.': '三个成员则可容忍一个故障。',
  'The etcd on {name} permits transactions that Quorate refuses.': '{name} 上的 etcd 会允许 Quorate 拒绝的事务。',
  'With authentication on, members of the two kinds in one cluster can end up with different data.':
    '启用认证时，同一集群中的这两种成员可能出现数据不一致。',
  'Upgrade etcd to {version} or later before a rolling move, or move with all members stopped.':
    '滚动迁移前请将 etcd 升级到 {version} 或更高版本，或在停止所有成员后迁移。',
  'The members run different versions: {versions}.': '各成员的版本不同：{versions}。',
  'The quotas file of {name} is unusable.': '{name} 的配额文件无法使用。',
  "Correct the file. The member's log names the error, and no restart is needed.":
    '请修正该文件。成员日志中有具体错误，修正后无需重启。',
  'No quota rules are reported by {name}.': '{name} 未报告任何配额规则。',
  'Clients of a member without the rules are not limited.': '成员若没有这些规则，其客户端将不受限制。',
  'Give every member the same --quotas-file. etcd cannot enforce it.':
    '请为每个成员设置相同的 --quotas-file。etcd 无法执行配额。',
  'The members have different quota rules: {groups}.': '各成员的配额规则不一致：{groups}。',
  'Give every member the same file. It is reloaded without a restart.':
    '请为每个成员提供相同的文件。文件会自动重新加载，无需重启。',
  'A tenant uses {n}% of a quota.': '有租户已使用配额的 {n}%。',
  'Leases fill the memory of {name}.': '租约占满了 {name} 的内存。',
  'They take {usedBytes} of {limitBytes}. Deleting keys does not free them.':
    '租约占用了 {limitBytes} 中的 {usedBytes}，删除键不会释放租约。',
  'List them, and look up their clients at /quorate/lease-clients?ids=ID:':
    '列出租约，并通过 /quorate/lease-clients?ids=ID 查找其客户端：',
  'Stop the client that leaks them, and revoke its leases, which deletes their keys:':
    '停止泄漏租约的客户端并撤销其租约（关联的键也会被删除）：',
  'Watches fill the memory that {name} has for them.': '监听占满了 {name} 为其预留的内存。',
  'They take {usedBytes} of {limitBytes}. Beyond that, new watches are refused.':
    '监听占用了 {limitBytes} 中的 {usedBytes}，超出后新的监听将被拒绝。',
  'Restart the client that leaks them. Run as root, quoratectl doctor names the clients with the most watches.':
    '请重启泄漏监听的客户端。以 root 身份运行 quoratectl doctor 可列出监听最多的客户端。',
  'A member keeps its previous rules until it restarts. One that starts with this file has none.':
    '成员在重启前保留原有规则，使用该文件启动的成员则没有任何规则。',
  'No limits are in force on {unlimited}.': '{unlimited} 上当前没有任何限额生效。',
  'Reduce its usage, or raise its limit in the quotas file. Root sees its name in quoratectl doctor and on the Usage page. To see the prefixes that you may read:':
    '请降低该租户的用量，或在配额文件中提高限额。root 可在 quoratectl doctor 和用量页面中看到其名称。查看你有权读取的前缀：',
  'The quota rules for users apply to nobody on {name}.': '{name} 上针对用户的配额规则未对任何人生效。',
  'Its clients have no user.': '其客户端没有用户身份。',
  'Enable authentication, or set --client-cert-auth.': '请启用认证，或设置 --client-cert-auth。',
  'One tenant can fill {name} with history, within its quotas.': '单个租户在配额之内即可用历史版本占满 {name}。',
  'Small writes can add {rateBytes} a second through each member, and history is kept for {keptSeconds}. That makes {historyBytes}, but there is room for {roomBytes}.':
    '小型写入每秒可通过每个成员增加 {rateBytes}，历史版本保留 {keptSeconds}，共计 {historyBytes}，而可用空间只有 {roomBytes}。',
  'Lower the highest bytesPerSecond in the quotas file, compact sooner, or give the database more room.':
    '请降低配额文件中最高的 bytesPerSecond、更早压缩历史，或为数据库提供更多空间。',
  'One tenant can fill the memory of {name} with history, within its quotas.':
    '单个租户在配额之内即可用历史版本占满 {name} 的内存。',
  'Lower the highest bytesPerSecond in the quotas file, compact sooner, or raise the memory limit.':
    '请降低配额文件中最高的 bytesPerSecond、更早压缩历史，或提高内存上限。',
  'Quota rule {n} leaves a tenant without a write rate, so it can fill the cluster with history.':
    '配额规则 {n} 未限制某个租户的写入速率，该租户可用历史版本占满集群。',
  'Set bytesPerSecond in that rule, and in a rule for each name under its except.':
    '请在该规则中设置 bytesPerSecond，并为其 except 中的每个名称另设带有该限制的规则。',
  'Compaction keeps a number of revisions, however large they are.': '压缩会保留固定数量的修订版本，而不论其大小。',
  'Set --auto-compaction-mode=periodic, with a duration as the retention.':
    '请设置 --auto-compaction-mode=periodic，并以时长作为保留量。',
  'Finish the upgrade.': '请完成升级。',
  'A downgrade to {version} is in progress.': '已开始降级到 {version}。',
  'Restart each member with version {version}, or cancel the downgrade:': '将成员替换为 {version} 版本，或者：',
  'The migration from etcd {version} is not finalized: the cluster stays at that version, so members can still be rolled back.':
    '从 etcd {version} 的迁移尚未最终确认：集群保持该版本，成员仍可回退。',
  'When you no longer need to roll back:': '确定不再回退时：',
  'Free up disk space on {name}': '为 {name} 的磁盘腾出空间',
  'of {diskBytes}': '共 {diskBytes}',
  'low memory': '内存不足',
  'Give {name} more memory': '为 {name} 增加内存',
  '{name}: repairing': '{name}：修复中',
  'Wait for {name} to finish its repair': '等待 {name} 完成修复',
  'disk full': '磁盘已满',
  'disk nearly full': '磁盘将满',
  'certificate expired': '证书已过期',
  'Replace the certificate': '更换证书',
  'Expired for': '已过期',
  'certificate expiring': '证书将过期',
  'Valid for': '剩余有效期',
  Received: '已接收',
  'of about {totalBytes}': '共约 {totalBytes}',
  'Writes behind': '待追赶的写入',
  '{name}: damaged files': '{name}：数据损坏',
  'Check the disk of {name}': '检查 {name} 的磁盘',
  'Damaged files': '损坏的文件',
  'of {limitBytes}': '上限 {limitBytes}',
  Heap: '堆',
  'too many open files': '文件过多',
  'Raise the open file limit of {name}': '允许 {name} 打开更多文件',
  'Open files': '打开的文件',
  'of {limit}': '上限 {limit}',
  'no backup': '没有备份',
  'Find out why backups are failing': '查明备份失败的原因',
  'Time without a backup': '未备份时长',
  'backup unverified': '备份未验证',
  'Not verified for': '未验证时长',
  'No leader is known to {names}.': '{names} 找不到领导者。',
  'The other members still accept writes.': '其他成员上的写入照常进行。',
  'Old revisions': '旧修订版本',
  'A member needs space for a second copy of its database. Writes are rejected when the disk is full.':
    '成员需要能再容纳一份数据库的空间。磁盘写满后，写入会被拒绝。',
  'Share of the container or service memory limit, or of host memory if there is no limit.':
    '相对于其容器或服务的上限；若无上限，则相对于整机内存。',
  'Certificates valid for': '证书剩余有效期',
  expired: '已过期',
  'Time until the first certificate or CA expires. The check fails {time} before that.':
    '最早过期的证书或 CA。过期前 {time}，此项即不通过。',
  'none yet': '尚无',
  'Last good backup': '最近成功的备份',
  'The backup contains all changes up to that time. The check fails after {time}.':
    '此前的所有变更都已备份。超过 {time}，此项即不通过。',
  'Last verified backup': '最近验证的备份',
  'A member periodically restores the backup and compares its hash.': '成员会定期恢复备份并比较哈希。',
  'The members belong to different clusters: {groups}.': '成员属于不同的集群：{groups}。',
  'This happens when only some members are restored from a backup, or started with a new token.':
    '只有部分成员从备份恢复，或用新的令牌启动时，就会这样。',
  'Before you delete any data, find out which members have the data that you want to keep: see docs/how-to/recovery.md':
    '删除任何数据之前，先查明哪些成员有要保留的数据：见 docs/how-to/recovery.md',
  '{name} is running, but belongs to another cluster.': '{name} 在运行，但属于另一个集群。',
  'Replace it:': '替换它：',
  'Move its data directory aside, and keep it until you are sure that nothing is missing. Then:':
    '把它的数据目录移开，确认没有数据丢失之前请保留。然后：',
  'Start it with --initial-cluster-state=existing': '用 --initial-cluster-state=existing 启动它',
  'Start the missing members.': '启动缺失的成员。',
  'If their disks are lost, see docs/how-to/recovery.md.': '如果它们的磁盘已丢失，见 docs/how-to/recovery.md。',
  '{up} of {all} voting members are responding: one more failure will block writes.':
    '{all} 个投票成员中有 {up} 个在响应：再有一个故障，写入就会停止。',
  '{name} was added, but has never started.': '{name} 已添加，但从未启动。',
  'Start it with the peer URL that was added: {peerUrls}': '使用添加时的对等 URL 启动它：{peerUrls}',
  'Removing it needs a quorum. If there is none without it and it cannot start, rebuild the cluster from a running member: see "Quorum lost" in docs/how-to/recovery.md.':
    '移除它需要法定人数。如果缺少它就达不到法定人数，而它又无法启动，请从一个运行中的成员重建集群：参见 docs/how-to/recovery.md 的“Quorum lost”一节。',
  'Updating the list needs a quorum, so first make a majority reachable at their listed URLs again.':
    '更新成员列表需要法定人数，因此请先让多数成员能通过列表中的 URL 访问。',
  'If that is impossible, rebuild the cluster from one member: see "Quorum lost" in docs/how-to/recovery.md.':
    '如果做不到，请从一个成员重建集群：参见 docs/how-to/recovery.md 的“Quorum lost”一节。',
  'Further steps need a quorum. Check again when the cluster has one.':
    '后续步骤需要法定人数。请在集群恢复法定人数后再次检查。',
  'Start it, or remove it:': '启动它，或移除它：',
  '{name} is running, but is not serving clients at {endpoint}.': '{name} 在运行，但没有在 {endpoint} 为客户端服务。',
  'If it has just started, wait. Otherwise, check its log.': '如果它刚启动，请等待。否则查看它的日志。',
  'Keep its data until you know the cause: it may have changes that the others have lost.':
    '查明原因之前请保留它的数据：它可能有其他成员已丢失的变更。',
  '{name} is running, but the TLS handshake at {endpoint} fails: {fault}.':
    '{name} 在运行，但 {endpoint} 的 TLS 握手失败：{fault}。',
  'Check its certificate, and your --cacert, --cert and --key.': '检查它的证书，以及你的 --cacert、--cert 和 --key。',
  '{name} is running, but did not verify your password in time, so its state is unknown.':
    '{name} 在运行，但未能及时验证你的密码，因此状态未知。',
  'Retry with a longer timeout:': '用更长的超时重试：',
  'Logins are slow on a busy machine, and with a high --bcrypt-cost.': '机器繁忙或 --bcrypt-cost 较高时，登录会很慢。',
  'Start it. If it stops again, check its log.': '启动它。如果它再次停止，请查看它的日志。',
  'Check its host, network and log. Test it from the host of another member:':
    '检查它的主机、网络和日志。从另一个成员的主机上测试：',
  'Only if its disk is lost:': '仅当它的磁盘已丢失时：',
  'Check that the members can reach each other at their peer URLs:': '检查成员之间能否通过对等 URL 互相访问：',
  'Was it restored from a backup while {others} kept their data? Clients can read different values from different members.':
    '它是否从备份恢复过，而 {others} 保留了原有数据？客户端可能从不同成员读到不同的值。',
  'First look for changes that only {name} has:': '先查找只有 {name} 才有的变更：',
  'Members that agree: {groups}. Clients can read different values from different members.':
    '数据一致的成员：{groups}。客户端可能从不同成员读到不同的值。',
  'Read a key from each member, and compare the values:': '比较它们的值：',
  'Replace each member whose data is incorrect: see docs/how-to/recovery.md':
    '替换数据有误的成员：见 docs/how-to/recovery.md',
  'The data of {names} could not be compared: {fault}.': '无法比较 {names} 的数据：{fault}。',
  'Run as root:': '以 root 身份运行：',
  'Save a snapshot of each member, because the one that differs may hold writes that the others lack.':
    '先为每个成员保存快照。不一致的那个可能有其他成员缺少的写入。',
  'Then replace each member whose data is incorrect: see docs/how-to/recovery.md':
    '然后替换数据有误的成员：见 docs/how-to/recovery.md',
  'Accept writes again:': '恢复写入：',
  'Deleting raises the revision, so run quoratectl doctor afterwards to get the revision to compact to.':
    '删除会使修订版本增加，请随后运行 quoratectl doctor 查看更新后的命令。',
  'The database of {name} is using {sizeBytes} of {quotaBytes}. Once the quota is reached, all writes are rejected.':
    '{name} 的数据库已用 {sizeBytes}，配额为 {quotaBytes}。达到配额后，所有写入都会被拒绝。',
  'Out of space in {leftSeconds}.': '{leftSeconds}后空间将用尽。',
  'The database of {name} is using {sizeBytes} of {quotaBytes}. The estimate is based on the last 30 s. Once the quota is reached, all writes are rejected.':
    '{name} 的数据库已用 {sizeBytes}，配额为 {quotaBytes}。这是根据最近 30 秒估算的。达到配额后，所有写入都会被拒绝。',
  'It has {n} entries left to apply.': '它还有 {n} 个条目未应用。',
  'It is receiving a snapshot.': '它正在接收快照。',
  '{name} took {n} ms to respond.': '{name} 用了 {n} ms 才响应。',
  'A WAL sync takes {n} ms.': '一次 WAL 同步需要 {n} ms。',
  'Move the data to a faster disk, or check what else is using this one:':
    '把数据移到更快的磁盘，或检查还有什么在使用这块磁盘：',
  '{n} writes are pending on {name}, and none is reaching its disk.': '{name} 上有 {n} 个写入在等待，都没有落盘。',
  '1 write is pending on {name}, and none is reaching its disk.': '{name} 上有 1 个写入在等待，没有落盘。',
  'If the disk is idle, check that this member and the leader can reach each other at their peer URLs.':
    '如果磁盘空闲，请检查该成员与领导者能否通过对等 URL 互相访问。',
  'Writes are blocked until the election ends. It usually takes 1 to 2 s.': '选举结束前无法写入。通常需要 1 到 2 秒。',
  'The state of the cluster is unknown.': '集群状态未知。',
  'The other members may still be serving. This page resumes when its member responds.':
    '其他成员可能仍在提供服务。本页所属的成员恢复响应后，页面会自动恢复。',
  'No client URL leads only to {name}: {urls}.': '{name} 没有专属的客户端地址：{urls}。',
  'Clients and commands that use the member list, such as those with --cluster, reach another member or none.':
    '使用成员列表的客户端和命令（例如带 --cluster 的命令）会连到其他成员，或者无法连接。',
  'Restart one member at a time with its own address in --advertise-client-urls and --listen-client-urls.':
    '逐个重启成员，并在 --advertise-client-urls 和 --listen-client-urls 中填写它自己的地址。',
  'Raise --quota-backend-bytes on all members, or delete keys that you no longer need.':
    '请在所有成员上调高 --quota-backend-bytes，或删除不再需要的键。',
  'Compacting the history frees space.': '压缩历史可以释放空间。',
  'There is no history to compact.': '没有可压缩的历史。',
  'To see how much of that is history, run quoratectl du.': '运行 quoratectl du 可查看其中有多少是历史。',
  'Defragmenting frees space.': '碎片整理可以释放空间。',
  'The database of {name} is using {sizeBytes} of {quotaBytes}.':
    '{name} 的数据库已用 {sizeBytes}，配额为 {quotaBytes}。',
  'Reads and deletes still work.': '读取和删除仍可进行。',
  'The alarm is from a member that is not in the cluster, as after a restore.':
    '该告警来自不在集群中的成员，恢复备份后可能出现这种情况。',
  'If it returns, a write is larger than the space that is left. Raise --quota-backend-bytes on all members.':
    '如果告警再次出现，说明某次写入大于剩余空间。请在所有成员上调高 --quota-backend-bytes。',
  '{name} raised the NOSPACE alarm, and does not report why.': '{name} 触发了 NOSPACE 告警，但未报告原因。',
  'Make sure that it has free disk space and memory.': '请确保它有可用的磁盘空间和内存。',
  alarm: '告警',
  'Disarm the alarm': '解除告警',
  'Raise the quota, or delete keys': '调高配额，或删除键',
  degraded: '异常',
  'Find the cause': '查明原因',
  'Wait for the repairs to finish': '等待修复完成',
  'The leader may still reach the others. If not, writes are blocked.':
    '领导者可能仍能连接其他成员，否则写入会被阻塞。',
  'Writes are not slowed, because they do not wait for it.': '写入无需等待它，因此不会变慢。',
  'This member had no leader.': '此成员曾没有领导者。',
  'This member has seen none since it started.': '此成员启动后尚未发生事件。',
  'Writes are rejected by an alarm.': '写入因告警被拒绝。',
  'NOSPACE is still raised, but no member reports a shortage now.':
    'NOSPACE 告警尚未解除，但目前没有成员报告空间不足。',
  'An alarm rejects writes until it is disarmed.': '告警解除之前，写入会被拒绝。',
} as const;

using System.Text.Json.Nodes;
using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;
using RestoreClusterRequest = Pryv.V1.RestoreClusterRequest;

namespace Pryvd.Membership;

/// <summary>
/// Makes a new node the only node of a cluster that is restored from its backups. The state is changed before a session starts,
/// so nothing ever acts on the state of the lost cluster. cluster.json is written last, so after a crash the node is still new.
/// </summary>
/// <param name="artifacts">The folder of this node's artifacts.</param>
internal sealed class RestoreFlow(NodeHost host, RestoreClusterRequest request, Model.Actor actor, string artifacts)
{
    private const int MaxNamesLength = 200;

    private string Download => Path.Combine(host.Folder.Path, "restore");

    public async Task RunAsync(Action<string> report, CancellationToken cancel)
    {
        using var recovery = RecoveryKey.Read(request.RecoveryKey);
        var source = await LostClusterBackups.OpenAsync(request, host.Options.Name, host.Clock.GetUtcNow(), cancel);
        try
        {
            report(
                $"fetching the cluster state and the images of {ClusterTimeText.Format(source.State.Time.ToUnixTimeMilliseconds())}"
            );
            await source.Catalog.FetchAsync(source.State.Id, Download, report, cancel);
            await InstallAsync(source, recovery, report, cancel);
        }
        finally
        {
            DirectoryTree.Delete(Download);
        }

        await host.StartSessionAsync();
    }

    private async Task InstallAsync(
        LostClusterBackups source,
        RecoveryKey recovery,
        Action<string> report,
        CancellationToken cancel
    )
    {
        using var scratch = new ScratchFolder(host.Folder.Path);
        BootstrapCluster identity;
        using (var store = StateStore.Open(scratch.Path))
        {
            store.InstallSnapshot(Path.Combine(Download, "backup", StoredBackup.StateFile));
            var lost = await RequireRestorableAsync(store.Read().State, cancel);
            var chosen = source.ChooseInstances(store.Read().State, warning => report($"warning: {warning}"));
            RequireMovedUsers(store, chosen, report);
            if (source.FindUnknown(store.Read().State, chosen) is { Count: > 0 } unknown)
            {
                report(
                    $"warning: the backups of {Clip.To(string.Join(", ", unknown), MaxNamesLength)} are not restored, because "
                        + "these components are newer than the saved state. Apply their files, and use 'pryvd backup restore'."
                );
            }

            using var ring = KeyRing.Unwrap(recovery, lost.WrappedKeys.Span, lost.Id);
            var keys = ring.All[0];
            FinishResealing(store, ring, keys);
            identity = CreateIdentity(lost, keys);
            BeginLog(store, DataFolder.Create(scratch.Path, null), CreateCommand(identity, source, chosen, keys));
        }

        MoveArtifacts();
        PreviousMembershipData.MoveAside(host.Folder, "before-restore", host.Clock.GetUtcNow());
        scratch.MoveUp();
        host.IdentityFolder.Install(
            new ClusterFile(identity.ClusterId, identity.Name, identity.Node.Id, identity.Node.Name),
            identity.Node.Certificate.Der.ToByteArray(),
            identity.AuthorityCertificate.ToByteArray()
        );
        scratch.Keep();
    }

    /// <summary>A drill changes nothing, so it only warns.</summary>
    private void RequireMovedUsers(StateStore store, List<StoredBackup> chosen, Action<string> report)
    {
        var findings = new List<string>();
        foreach (var backup in chosen)
        {
            if (
                InstanceId.TryParse(backup.Subject, out var instance)
                && store.Users.MovedInSince(instance, backup.Time.ToUnixTimeMilliseconds() + backup.Millisecond)
                    is { Count: > 0 } moved
            )
            {
                findings.Add(MovedUsers.DescribeLost(instance, moved));
            }
        }

        if (findings.Count > 0 && !request.WithoutMovedUsers && !request.Drill)
        {
            throw Errors.Conflict(
                $"Nothing was restored. {string.Join(' ', findings)} {MovedUsers.Flag} restores without them, and --at with a "
                    + "time before their move restores them in their previous instance."
            );
        }

        findings.ForEach(finding => report($"warning: {finding}"));
    }

    private async Task<ClusterInfo> RequireRestorableAsync(ClusterState state, CancellationToken cancel)
    {
        var cluster = state.Cluster!;
        if (cluster.ClusterVersion > CommandVersions.Known)
        {
            throw Errors.Conflict(
                $"The backup needs pryvd {CommandVersions.ReleaseOf(cluster.ClusterVersion)}. Install that version on the machines."
            );
        }

        if (!request.Drill && await SurvivorProbe.FindAsync(state, cancel) is { } survivor)
        {
            throw Errors.Conflict(
                $"Node {survivor.Name} of {cluster.Name} still answers at {survivor.Address}, so nothing was restored. "
                    + Restoration.SurvivorAdvice
            );
        }

        return cluster;
    }

    /// <summary>
    /// Creates a new certificate authority, so that old and new nodes never accept each other. The key that encrypts secrets and
    /// the recovery key stay the same.
    /// </summary>
    private BootstrapCluster CreateIdentity(ClusterInfo lost, ClusterKeys lostKeys)
    {
        var now = host.Clock.GetUtcNow();
        var (id, name) = request.Drill ? (Guid.NewGuid().ToString("N"), Restoration.DrillName(lost.Name)) : (lost.Id, lost.Name);
        using var authority = ClusterAuthority.Create(name, id, now);
        using var keys = new ClusterKeys(authority.ExportKey(), lostKeys.SealingKey.ToArray());
        var node = new CertifiedName(id, MemberIds.NewNodeId());
        var issued = InitFlow.Issue(host, authority, node, now);
        host.IdentityFolder.KeyStore.Store(keys, authority.Certificate.RawData);
        return new BootstrapCluster
        {
            ClusterId = id,
            Name = name,
            Node = LocalNodeInfo.CreateRecord(host, node.NodeId, MemberIds.New().ToString(), group: "", issued),
            AuthorityCertificate = ByteString.CopyFrom(authority.Certificate.RawData),
            WrappedKeys = ByteString.CopyFrom(keys.WrapFor(lost.RecoveryPublicKey.Span, id)),
        };
    }

    private BeginRestore CreateCommand(
        BootstrapCluster identity,
        LostClusterBackups source,
        List<StoredBackup> chosen,
        ClusterKeys keys
    )
    {
        var command = new BeginRestore
        {
            Cluster = identity,
            StateMs = source.State.Time.ToUnixTimeMilliseconds(),
            DrillOf = request.Drill ? source.State.Cluster : "",
        };
        foreach (var backup in chosen)
        {
            command.Backups.Add(
                new InstanceBackup
                {
                    Instance = backup.Subject,
                    Id = backup.Id,
                    TimeMs = backup.Time.ToUnixTimeMilliseconds(),
                    Version = backup.Version,
                }
            );
        }

        foreach (var (key, value) in source.Settings)
        {
            var json = ByteString.CopyFromUtf8(JsonValue.Create(value).ToJsonString());
            var write = new VarWrite
            {
                Scope = VarScope.Cluster.ToString(),
                Key = key,
                Json = json,
            };
            command.Repository.Add(key == BackupSettings.ToKey ? write : SealedWrites.Seal(keys, write));
        }

        return command;
    }

    /// <summary>A backup that was made during a key rotation may still have secrets that need the previous key.</summary>
    private void FinishResealing(StateStore store, KeyRing ring, ClusterKeys current)
    {
        while (SecretResealer.NextBatch(store.Read(), ring, current) is { Vars.Count: > 0 } batch)
        {
            var envelope = RequestIds.Envelope("", actor, "cluster restore");
            envelope.ResealVars = batch;
            envelope.Version = CommandVersions.RequiredBy(envelope);
            var entry = new Entry(store.Applied.Next(), store.Position.Term, EntryKind.Command, envelope.ToByteArray());
            if (store.ApplyBatch([entry]).Replies[0] is { Code: not ReplyCodes.Ok } rejection)
            {
                throw Errors.Invalid($"The secrets cannot be restored: {Sentence.WithPeriod(rejection.Message)}");
            }
        }
    }

    /// <summary>Applies the command, and creates a log that starts after it with this node as the only voter.</summary>
    private void BeginLog(StateStore store, DataFolder folder, BeginRestore command)
    {
        var envelope = RequestIds.Envelope("", actor, "cluster restore");
        envelope.BeginRestore = command;
        envelope.Version = CommandVersions.RequiredBy(envelope);
        envelope.TimeMs = host.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        var node = command.Cluster.Node;
        var self = new Member(NodeRecords.MemberOf(node.Member), node.Id, node.Address, MemberRole.Voter);
        var (index, term) = (store.Applied.Next(), store.Position.Term.Next());
        var result = store.ApplyBatch([
            new Entry(index, term, EntryKind.Command, envelope.ToByteArray()),
            new Entry(index.Next(), term, EntryKind.Configuration, ConfigurationCodec.Encode(new Configuration([self], []))),
        ]);
        if (result.Replies[0] is { Code: not ReplyCodes.Ok } rejection)
        {
            throw result.Faults is [var fault, ..]
                ? new InvalidOperationException(rejection.Message, fault)
                : Errors.Invalid($"The state cannot be restored: {Sentence.WithPeriod(rejection.Message)}");
        }

        store.Checkpoint();
        var cluster = store.Read().State.Cluster!;
        DurableLog
            .Create(
                new LibcDisk(folder.LogPath),
                InitialNodeData.IdentityOf(cluster.Id, self.Id, cluster.Epoch),
                new LogBase(store.Position, store.Configuration),
                new HardState(term, MemberId.None, store.Applied),
                LogOptions.Default
            )
            .Dispose();
    }

    private void MoveArtifacts()
    {
        DurableFile.CreateFolder(artifacts);
        foreach (var file in Directory.GetFiles(Path.Combine(Download, Path.GetFileName(artifacts))))
        {
            File.Move(file, Path.Combine(artifacts, Path.GetFileName(file)), overwrite: true);
        }

        DurableFile.FlushAll(artifacts);
    }
}

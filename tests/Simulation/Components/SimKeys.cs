using System.Security.Cryptography;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>
/// The keys on one voter's disk, changed as <see cref="KeyRotation"/> decides. A generation of cluster keys is a name that starts
/// with the name of its predecessor. Each message and disk write is a separate event, so a crash can fall between any two.
/// </summary>
internal sealed class SimKeys(ComponentRun run, SimNode node, IReadOnlyList<SimKeys> all)
{
    public SimNode Node => node;

    public ByteString Issuer { get; private set; } = run.State.Newest.Cluster!.AuthorityCertificate;

    public ByteString Trusted { get; private set; } = run.State.Newest.Cluster!.AuthorityCertificate;

    public HashSet<ByteString> Stored { get; } = [run.State.Newest.Cluster!.AuthorityCertificate];

    private bool ReachesLeader =>
        run.Leader is { } leader && run.Leads(leader) && run.Reaches(node, leader) && run.Reaches(leader, node);

    public static ByteString IdOf(ByteString keys) => ByteString.CopyFrom(SHA256.HashData(keys.Span), 0, SealedValue.KeyIdBytes);

    public bool Accepts(ByteString issuer) => issuer.Span.StartsWith(Trusted.Span);

    /// <summary>Runs the node's and the leader's periodic task once.</summary>
    public void Poll()
    {
        var stored = Stored.ToList();
        Later(() => ActAsNode(stored));
        Later(ActAsLeader);
    }

    /// <summary>Encrypts a value with the key that this node considers current, and proposes it later.</summary>
    public void WriteSecret(string key)
    {
        var salt = Enumerable.Range(0, SealedValue.SaltBytes).Select(_ => (byte)run.Next(256)).ToArray();
        var write = new VarWrite
        {
            Scope = "cluster",
            Key = key,
            Sealed = Seal(salt),
        };
        Propose(new CommandEnvelope { SetVars = new SetVars { Writes = { write } } });
    }

    /// <summary>The daemon sends one report at a time, so the report of an earlier key never arrives after a later one.</summary>
    public void ReportNetworkKey()
    {
        var issuer = Issuer;
        var key = Convert.ToBase64String(SHA256.HashData([(byte)node.Number, .. issuer]));
        var command = new CommandEnvelope
        {
            SetNetworkKey = new SetNetworkKey { NodeId = node.Id.Value, Key = key },
        };
        Propose(command, isOutdated: () => Issuer != issuer);
    }

    private void ActAsNode(List<ByteString> stored)
    {
        if (!ReachesLeader)
        {
            return;
        }

        var state = run.State.Newest;
        var current = state.Cluster!.AuthorityCertificate;
        var others = stored.FindAll(keys => keys != current);
        var (issuer, trusted) = (Issuer, Trusted);

        // The daemon runs one action at a time, so a delayed write never overtakes a later one.
        switch (KeyRotation.NextOnNode(state, node.Id, new LocalKeys(issuer, trusted, others.Count > 0)))
        {
            case NodeKeyAction.ReplaceOwnKeys:
                Later(() => Issuer = Issuer == issuer ? current : Issuer);
                break;
            case NodeKeyAction.DistrustOldAuthority:
                Later(() => Trusted = Trusted == trusted ? current : Trusted);
                break;
            case NodeKeyAction.DeleteOtherClusterKeys:
                Later(() => Stored.ExceptWith(others));
                break;
            case NodeKeyAction.Confirm:
                var confirmation = new ConfirmKeyStage { NodeId = node.Id.Value, Stage = state.Cluster.Keys!.Stage };
                Propose(new CommandEnvelope { ConfirmKeyStage = confirmation });
                break;
        }

        if (node.State.Nodes.Find(node.Id) is { IsNetworkKeyExpired: true })
        {
            ReportNetworkKey();
        }
    }

    private void ActAsLeader()
    {
        if (!node.LeaderLoop.ThinksItLeads || node.State is not { Cluster: { } cluster } state)
        {
            return;
        }

        var keyId = IdOf(cluster.AuthorityCertificate);
        var old = run.State.VarVersions.Where(item => item.IsSecret && !SealedValue.HasKey(item.Sealed, keyId));
        switch (KeyRotation.NextOnLeader(state, id => !state.Nodes.Find(id)!.IsUnresponsive, old.Any))
        {
            case LeaderKeyAction.CreateKeys:
                Create(RotateKeysJob.AwaitingKeys(state)!.Id, cluster.AuthorityCertificate);
                break;
            case LeaderKeyAction.Reseal:
                Propose(new CommandEnvelope { ResealVars = new ResealVars { Vars = { old.Take(4).Select(Reseal) } } });
                break;
            case LeaderKeyAction.FinishStage:
                Propose(new CommandEnvelope { FinishKeyStage = new FinishKeyStage { Stage = cluster.Keys!.Stage } });
                break;
        }
    }

    private void Create(long job, ByteString predecessor)
    {
        var created = ByteString.CopyFromUtf8($"{predecessor.ToStringUtf8()}(n{node.Number} {node.LeaderLoop.LedSince})");
        Stored.Add(created);
        var voters = all.Where(voter => node.State.Nodes.Find(voter.Node.Id) is { IsRemoved: false }).ToList();
        var (sent, missing) = (Stored.ToList(), voters.Count);
        var command = new ReplaceKeys
        {
            Job = job,
            AuthorityCertificate = created,
            SealingKeyId = IdOf(created),
            WrappedKeys = created,
            RecoveryPublicKey = created,
        };
        foreach (var voter in voters.Where(voter => run.Reaches(node, voter.Node)))
        {
            voter.Later(() =>
            {
                voter.Stored.UnionWith(sent);
                if (--missing == 0)
                {
                    Propose(new CommandEnvelope { ReplaceKeys = command });
                }
            });
        }
    }

    private ResealedVar Reseal(ExtraVar item) =>
        new()
        {
            Scope = item.Name.Scope.ToString(),
            Key = item.Name.Key,
            Version = item.Version,
            Sealed = Seal(item.Sealed.Span[SealedValue.SaltOffset..]),
        };

    private ByteString Seal(ReadOnlySpan<byte> salt) =>
        ByteString.CopyFrom((byte[])[1, 2, .. IdOf(node.State.Cluster!.AuthorityCertificate), .. salt]);

    private void Propose(CommandEnvelope command, Func<bool>? isOutdated = null) =>
        Later(() =>
        {
            if (ReachesLeader && isOutdated?.Invoke() != true)
            {
                run.Log($"n{node.Number} proposes {command.CommandCase}: {run.Commit(command).Reply.Code}");
            }
        });

    private void Later(Action action) => node.Later(run.Delay(!run.IsCalm && run.Next(10) == 0 ? 10_000 : 100), action);
}

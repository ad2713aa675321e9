using System.Text.Json.Nodes;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Specs;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Leader;

/// <summary>
/// Maintains the components that 'https enable' created. Upgrades these components when pryvd is upgraded, unless an operator has
/// changed them. Also starts the certificate check when the host names change.
/// </summary>
internal sealed class FrontDoorUpkeep(MemberSession session, TimeProvider clock)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The initial delay before a host name is checked again if its DNS record does not point to the cluster's proxies. The delay
    /// doubles with each retry.
    /// </summary>
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(20);

    /// <summary>
    /// The longest delay between retries of a host name check. Once the retries end, host names are checked only on the regular
    /// schedule.
    /// </summary>
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromHours(1);

    private static readonly string[] InputKeys =
    [
        "https.email",
        "https.hosts",
        "https.server",
        "https.server_ca",
        "https.pem",
        "https.dns_provider",
        "https.dns_env",
    ];

    private (ProxyPorts Ports, IReadOnlyList<string> Specs)? _builtIn;
    private long? _lastRound;
    private string? _checkedInputs;
    private long _lastCheck;
    private TimeSpan _retryDelay = FirstRetryDelay;

    public async Task RunAsync(ClusterState state)
    {
        if (Find(state, FrontDoorFile.FingerprintKey) is not { } recorded)
        {
            return;
        }

        if (_lastRound is { } last && clock.GetElapsedTime(last) < Interval)
        {
            return;
        }

        _lastRound = clock.GetTimestamp();
        var components = FrontDoorFile
            .Components.Select(name => state.Running.Components.GetValueOrDefault(name))
            .OfType<Component>()
            .Where(component => !component.Deleting)
            .ToList();
        if (components.Count == FrontDoorFile.Components.Count)
        {
            await CheckCertificatesAsync(state);
            await UpgradeAsync(state, components, TextOf(recorded));
        }
    }

    private async Task UpgradeAsync(ClusterState state, List<Component> components, string recorded)
    {
        // Do not upgrade the HTTPS components while nodes run different pryvd versions. Otherwise each new leader would replace
        // the components with its own built-in version.
        var specs = BuiltInSpecs(ProxyPorts.From(state.Running.Components[FrontDoorFile.Proxy].Spec));
        var builtIn = FrontDoorFile.Fingerprint(specs);
        if (recorded == builtIn || state.Nodes.Active.Any(node => node.Version != LocalNodeInfo.Version))
        {
            return;
        }

        var current = FrontDoorFile.Fingerprint(components.Select(component => component.SpecJson));
        if (current != recorded && current != builtIn)
        {
            return;
        }

        var cause = $"update of the HTTPS components to pryvd {LocalNodeInfo.Version}";
        if (current == recorded)
        {
            var writes = components.Zip(specs, (component, spec) => new ComponentWrite
                {
                    Name = component.Name,
                    SpecJson = spec,
                    IfVersion = component.Version,
                });
            await ProposeAsync(cause, envelope => envelope.PutComponent = new PutComponent { Writes = { writes } });
        }

        // Record a hash of the new specs. If the upgrade fails and is rolled back, the specs no longer match the hash, so it is
        // not tried again.
        var record = new VarWrite
        {
            Scope = VarScope.Cluster.ToString(),
            Key = FrontDoorFile.FingerprintKey,
            Json = ByteString.CopyFromUtf8(JsonValue.Create(builtIn).ToJsonString()),
        };
        await ProposeAsync(cause, envelope => envelope.SetVars = new SetVars { Writes = { record } });
    }

    private IReadOnlyList<string> BuiltInSpecs(ProxyPorts ports)
    {
        if (_builtIn?.Ports != ports)
        {
            var file = new SpecFile(FrontDoorFile.Name, FrontDoorFile.Read(ports), new Dictionary<string, ArtifactInfo>());
            _builtIn = (ports, [.. SpecFiles.Read([file]).Specs.Select(SpecJson.Write)]);
        }

        return _builtIn!.Value.Specs;
    }

    private async Task CheckCertificatesAsync(ClusterState state)
    {
        var running = state.Running;
        var checks = running.Assignments.ForComponent(FrontDoorFile.Certificates).ToList();
        var isBusy = checks.Exists(check => check.Wanted && running.StatusOf(check)?.State != InstanceState.Backoff);
        if (
            isBusy
            || checks.Count == 0
            || running.Components[FrontDoorFile.Certificates].Stopped
            || !running.Assignments.ForComponent(FrontDoorFile.Proxy).Any(running.IsServing)
        )
        {
            return;
        }

        var hosts = RouteTable.Build(state).Select(route => route.Host);
        var inputs = string.Join(' ', hosts.Concat(InputKeys.Select(key => $"{Find(state, key)?.Version}")));
        var isChanged = inputs != _checkedInputs;
        if (!isChanged && !IsRetryDue(state))
        {
            return;
        }

        await ProposeAsync(
            isChanged
                ? "the host names or the HTTPS settings may have changed"
                : "the DNS record of a host name does not point to the proxies yet",
            envelope => envelope.ChangeComponent = new ChangeComponent { Name = FrontDoorFile.Certificates, RestartAll = true }
        );
        _checkedInputs = inputs;
        _lastCheck = clock.GetTimestamp();
        _retryDelay = isChanged ? FirstRetryDelay : 2 * _retryDelay;
    }

    /// <summary>
    /// Whether the host names should be checked again now. False after a failed certificate request, because certificate
    /// authorities rate-limit failed requests.
    /// </summary>
    private bool IsRetryDue(ClusterState state)
    {
        if (_retryDelay > MaxRetryDelay || clock.GetElapsedTime(_lastCheck) < _retryDelay)
        {
            return false;
        }

        var states = CertificateStatus.Parse(TextOf(Find(state, CertificateStatus.Key))).Select(name => name.State).ToHashSet();
        return states.Contains(CertificateStatus.NotRouted)
            && !states.Overlaps([CertificateStatus.Refused, CertificateStatus.Failed]);
    }

    private static ExtraVar? Find(ClusterState state, string key) => state.Vars.Find(new VarName(VarScope.Cluster, key));

    private static string TextOf(ExtraVar? variable) => variable is { IsSecret: false } ? ExtraVar.Unquote(variable.Json) : "";

    private Task<CommandReply> ProposeAsync(string cause, Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Model.Actor(session.NodeName, -1, 0), cause);
        fill(envelope);
        return LeaderCalls.ProposeAsync(session, envelope);
    }
}

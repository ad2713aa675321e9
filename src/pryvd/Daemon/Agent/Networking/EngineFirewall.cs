using Microsoft.Extensions.Logging;
using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Restores what the reload of a firewall takes from running containers: the engine's rules, and the forwarding of packets. The
/// engines do not notice the loss, and Docker writes its rules only when it starts. This class therefore keeps a recent copy.
/// </summary>
internal sealed class EngineFirewall(NetworkTools tools, ILogger logger, TimeProvider clock)
{
    private const string NetavarkTable = "table inet netavark";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    /// <summary>While many containers start, the copy is renewed at most this often.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(2);

    private IReadOnlyList<RunningContainer>? _checkedFor;
    private long _checkedAt;
    private volatile bool _isSuspect;
    private string _iptables = "";
    private string _netavark = "";
    private bool _wasForwarding;
    private volatile string _problem = "";

    /// <summary>Why the containers are still cut off, or empty.</summary>
    public string Problem => _problem;

    /// <summary>Causes a check at once.</summary>
    public void Suspect() => _isSuspect = true;

    public void Forget() => (_iptables, _netavark, _wasForwarding, _problem) = ("", "", false, "");

    public async Task WatchAsync(IReadOnlyList<RunningContainer> containers, CancellationToken cancel)
    {
        if (!_isSuspect && clock.GetElapsedTime(_checkedAt) < (ReferenceEquals(containers, _checkedFor) ? Interval : MinInterval))
        {
            return;
        }

        (_isSuspect, _checkedFor, _checkedAt) = (false, containers, clock.GetTimestamp());
        if (containers.All(container => container.Address is null))
        {
            // Without containers, an engine may remove its rules itself.
            Forget();
            return;
        }

        try
        {
            await CheckIptablesAsync(cancel);
            await CheckNetavarkAsync(cancel);
            _wasForwarding |= await Firewall.IsForwardingAsync(cancel);
            if (_wasForwarding)
            {
                await Firewall.EnableForwardingAsync(tools, cancel);
            }

            _problem = "";
        }
        catch (NetworkException failure)
        {
            _problem =
                $"containers may be cut off, because the engine's firewall rules could not be restored ({failure.Message}); "
                + "run 'podman network reload --all', or restart Docker";
        }
    }

    private async Task CheckIptablesAsync(CancellationToken cancel)
    {
        if (NetworkTools.Find("iptables-save") is null)
        {
            return;
        }

        var (current, error) = await tools.TryAsync(["iptables-save"], cancel);
        if (error is not null)
        {
            // The rules are unknown, which does not mean that they are lost.
            return;
        }

        if (EngineRuleset.HasTranslations(current) || !EngineRuleset.HasTranslations(_iptables))
        {
            _iptables = current;
            return;
        }

        await tools.RunAsync(["iptables-restore", "--wait", "--noflush"], cancel, EngineRuleset.Restoration(_iptables, current));
        LogRestored();
    }

    private async Task CheckNetavarkAsync(CancellationToken cancel)
    {
        var (current, error) = await tools.TryAsync(["nft", $"list {NetavarkTable}"], cancel);
        if (error is null)
        {
            _netavark = current;
        }
        else if (_netavark.Length > 0)
        {
            await tools.RunAsync(["nft", "-f", "-"], cancel, $"create {NetavarkTable}\n{_netavark}");
            LogRestored();
        }
    }

    private void LogRestored() =>
        logger.LogWarning("Another program removed the firewall rules of the container engine; restored them");
}

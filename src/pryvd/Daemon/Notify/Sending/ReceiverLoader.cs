using System.Text.Json;
using Grpc.Core;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Receivers;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Notify.Sending;

/// <summary>
/// Decrypts and parses the settings of notification receivers. Runs only on the leader, which holds the decryption keys.
/// </summary>
internal sealed class ReceiverLoader(NodeHost host, LeaderCalls leader)
{
    private static readonly TimeSpan DecryptTimeout = TimeSpan.FromSeconds(5);

    private readonly SecretDecryptor _decryptor = new(host, leader);

    /// <summary>Returns the setting, or the reason why it cannot be read.</summary>
    public async Task<(ReceiverSetting? Setting, string Problem)> TryOpenAsync(ExtraVar item, CancellationToken cancel)
    {
        try
        {
            return (await OpenAsync(item, cancel), "");
        }
        catch (Exception failure)
            when (failure is RpcException or IdentityException or JsonException && !cancel.IsCancellationRequested)
        {
            return (null, DeliveryFaultText.Unreadable + ((failure as RpcException)?.Status.Detail ?? failure.Message));
        }
    }

    /// <summary>Returns the setting of a receiver.</summary>
    /// <exception cref="RpcException">The setting cannot be decrypted, or was written by a newer version.</exception>
    public async Task<ReceiverSetting> OpenAsync(ExtraVar item, CancellationToken cancel)
    {
        var json = item.IsSecret
            ? (
                await _decryptor.OpenAsync(
                    [item],
                    new Actor(host.RequireSession().NodeName, -1, 0),
                    DateTime.UtcNow + DecryptTimeout,
                    cancel
                )
            )[0]
            : item.Json;
        if (ReceiverJson.Validate(json) is { } error)
        {
            throw Errors.Conflict($"{item.Name.Key} {error}");
        }

        return ReceiverJson.Read(item.Name.Key[ReceiverSetting.Prefix.Length..], json);
    }
}

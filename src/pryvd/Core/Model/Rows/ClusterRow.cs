using Pryv.Consensus;
using Pryvd.Model.Networking;

namespace Pryvd.Model.Rows;

/// <summary>Serializes the single row of the 'cluster' table.</summary>
public static class ClusterRow
{
    public const string Key = "cluster";

    public static byte[] Write(ClusterInfo cluster) =>
        new CanonicalJson()
            .Text("id", cluster.Id)
            .Text("name", cluster.Name)
            .Number("epoch", cluster.Epoch.Value)
            .Number("cluster_version", cluster.ClusterVersion)
            .Bytes("authority_certificate", cluster.AuthorityCertificate)
            .Bytes("wrapped_keys", cluster.WrappedKeys)
            .Bytes("recovery_public_key", cluster.RecoveryPublicKey)
            .Number("former_dead_timeout_ms", cluster.PreviousDeadTimeoutMs)
            .OptionalNumber("time_set_back_ms", cluster.TimeSetBackMs)
            .OptionalNumber("last_purged_job", cluster.LastPurgedJob)
            .OptionalText("network_range", cluster.Network?.Range ?? "")
            .OptionalNumber("network_port", cluster.Network?.Port ?? 0)
            .OptionalNumber("network_mtu", cluster.Network?.Mtu ?? 0)
            .Json("restoration", cluster.Restoration is { } restoration ? RestorationRow.Write(restoration) : "")
            .Json("keys", cluster.Keys is { } keys ? KeyStateRow.Write(keys) : "")
            .End();

    public static ClusterInfo Read(string key, string json) => RowReader.Read(key, json, row => new ClusterInfo
        {
            Id = row.Text("id"),
            Name = row.Text("name"),
            Epoch = new Epoch(row.Number("epoch")),
            ClusterVersion = row.Unsigned("cluster_version"),
            AuthorityCertificate = row.Bytes("authority_certificate"),
            WrappedKeys = row.Bytes("wrapped_keys"),
            RecoveryPublicKey = row.Bytes("recovery_public_key"),
            Keys = row.Has("keys") ? KeyStateRow.Read(row.Object("keys")) : null,
            PreviousDeadTimeoutMs = row.Int("former_dead_timeout_ms"),
            TimeSetBackMs = row.OptionalNumber("time_set_back_ms"),
            LastPurgedJob = row.OptionalNumber("last_purged_job"),
            Network = PrivateNetwork.ParseRange(row.OptionalText("network_range")) is { } first
                ? new PrivateNetwork(first, row.Int("network_port"), row.Int("network_mtu"))
                : null,
            Restoration = row.Has("restoration") ? RestorationRow.Read(row.Object("restoration")) : null,
        });

    /// <summary>Formats the private network's settings for the event log.</summary>
    public static string Show(PrivateNetwork? network) =>
        network is null
            ? ""
            : new CanonicalJson().Text("range", network.Range).Number("port", network.Port).Number("mtu", network.Mtu).EndText();
}

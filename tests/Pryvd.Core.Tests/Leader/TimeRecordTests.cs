using Google.Protobuf;
using Pryvd.Leader;
using Pryvd.Model;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Leader;

/// <summary>A restart of all nodes takes the cluster back by at most an hour, and to no time before an expiry.</summary>
public sealed class TimeRecordTests
{
    private const long MinuteMs = 60_000;

    [Fact]
    public void A_quiet_cluster_records_the_time_each_hour_and_when_a_credential_expires()
    {
        var records = ComponentCommandBuilder.Cluster(nodes: 1).WithLatestVersion();
        var startMs = records.State.TimeMs;
        var grant = new Grant
        {
            Name = "contractor",
            Role = AccessRole.Admin,
            Namespace = "",
            KeyHash = ByteString.Empty,
            ProofKey = ByteString.Empty,
            CreatedMs = startMs,
            ExpiresMs = startMs + (90 * MinuteMs),
            CreatedBy = "root",
        };
        var recorded = new List<long>();
        for (var nowMs = startMs + MinuteMs; nowMs <= startMs + (240 * MinuteMs); nowMs += MinuteMs)
        {
            if (TimeRecords.IsDue(records.State with { Grants = records.State.Grants.Add(grant.Name, grant) }, nowMs))
            {
                records.Apply(Make.Envelope(envelope => envelope.PassTime = new Pryv.Internal.V1.PassTime()).At(nowMs));
                recorded.Add((nowMs - startMs) / MinuteMs);
            }
        }

        Assert.Equal([60, 90, 150, 210], recorded);
    }
}

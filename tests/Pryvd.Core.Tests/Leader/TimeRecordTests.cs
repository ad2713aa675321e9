using Pryv.Internal.V1;
using Pryvd.Leader;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Leader;

/// <summary>A restart of all nodes takes the cluster back by at most an hour, and to no time before an expiry.</summary>
public sealed class TimeRecordTests
{
    private const long MinuteMs = 60_000;

    [Fact]
    public void A_quiet_cluster_records_the_time_each_hour_and_when_a_token_expires()
    {
        var records = ComponentCommandBuilder.Cluster(nodes: 1).WithLatestVersion();
        Assert.Equal("ok", records.Apply(Make.Token("t", lifeMs: 90 * MinuteMs)).Code);
        var startMs = records.State.Tokens["t"].ExpiresMs - (90 * MinuteMs);
        var recorded = new List<long>();
        for (var nowMs = startMs + MinuteMs; nowMs <= startMs + (240 * MinuteMs); nowMs += MinuteMs)
        {
            if (TimeRecords.IsDue(records.State, nowMs))
            {
                records.Apply(Make.Envelope(envelope => envelope.PassTime = new PassTime()).At(nowMs));
                recorded.Add((nowMs - startMs) / MinuteMs);
            }
        }

        Assert.InRange(recorded[0], 60, 61);
        Assert.Equal([90, 150, 210], recorded.Skip(1));
    }
}

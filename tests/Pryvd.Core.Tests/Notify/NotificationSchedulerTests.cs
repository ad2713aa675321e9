using FsCheck;
using FsCheck.Fluent;
using Pryvd.Model.Alerts;
using Pryvd.Model.Receivers;
using Pryvd.Notify;

namespace Pryvd.Tests.Notify;

/// <summary>
/// V7: operators are notified of lasting alerts and of their resolution without being flooded, even when leaders die or the
/// receiving server is down.
/// </summary>
public sealed class NotificationSchedulerTests
{
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(5);

    [Fact]
    public void An_outage_that_lasts_is_sent_once_and_so_is_its_resolution()
    {
        var scenario = new Scenario();
        scenario.Fail("web/0");
        scenario.Advance(TimeSpan.FromSeconds(15));
        scenario.Resolve("web/0");
        scenario.Advance(TimeSpan.FromMinutes(5));
        Assert.Empty(scenario.Notifications);

        scenario.Fail("web/0");
        scenario.Advance(TimeSpan.FromMinutes(30));
        Assert.Equal("[prod] web/0 is failed.", Assert.Single(scenario.Notifications).Title);
        scenario.Resolve("web/0");
        scenario.Advance(TimeSpan.FromMinutes(2));

        Assert.Equal(2, scenario.Notifications.Count);
        Assert.Equal("[prod] Resolved: web/0", scenario.Notifications[1].Title);
        Assert.Contains("- web/0, after 29 min\n", scenario.Notifications[1].Text, StringComparison.Ordinal);
        Assert.Empty(scenario.Recorded.Open);
    }

    [Theory]
    [InlineData(
        "The last run of nightly/0 failed: it ended by itself with exit code 3. "
            + "'pryvd logs nightly/0' shows its output, 'pryvd trigger nightly' runs it now.",
        "[prod] The last run of nightly/0 failed: it ended by itself with exit code 3."
    )]
    [InlineData(
        "The last backup of nightly/0 failed: restic, which keeps the backups, is not installed on n1.example, and so it has to be installed there first",
        "[prod] The last backup of nightly/0 failed: restic, which keeps the backups, is not installed on n1.example, and so it has to ..."
    )]
    public void A_title_is_cut_after_a_sentence_or_a_word_and_the_body_has_the_full_text(string text, string title)
    {
        var notification = new Notification("prod", [new Notice(AlertCode.RunFailed, "instance/nightly/0", text)], [], 0);

        Assert.Equal(title, notification.Title);
        Assert.Contains(text, notification.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_silence_delays_pending_alerts_and_resolutions()
    {
        var scenario = new Scenario();
        scenario.Fail("told/0");
        scenario.Advance(TimeSpan.FromMinutes(5));
        scenario.Fail("web/0");
        scenario.Fail("short/0");
        scenario.Advance(AlertPeriods.Default.OutageDebounce + Step);
        scenario.IsSilenced = true;
        scenario.Resolve("told/0");
        scenario.Resolve("short/0");
        scenario.Advance(TimeSpan.FromMinutes(30));
        Assert.Equal("[prod] told/0 is failed.", Assert.Single(scenario.Notifications).Title);

        scenario.IsSilenced = false;
        scenario.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(2, scenario.Notifications.Count);
        Assert.Equal(
            "web/0 told/0",
            $"{Notice.NameOf(Assert.Single(scenario.Notifications[1].Firing).Key)} {Notice.NameOf(Assert.Single(scenario.Notifications[1].Resolved).Key)}"
        );
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void Five_hundred_alerts_cause_only_a_few_short_messages_and_log_entries()
    {
        var scenario = new Scenario();
        foreach (var number in Enumerable.Range(0, 500))
        {
            scenario.Fail($"web/{number}");
            scenario.Advance(number % 50 == 0 ? Step : TimeSpan.Zero);
        }

        scenario.Advance(TimeSpan.FromHours(8));
        Assert.InRange(scenario.Notifications.Count, 1, 4);
        Assert.InRange(scenario.Records, 1, 6);
        Assert.All(scenario.Notifications, notification => Assert.InRange(notification.Text.Length, 1, 1_000));
        Assert.Equal(500, scenario.Notifications.Sum(notification => notification.Firing.Count));

        Enumerable.Range(0, 500).ToList().ForEach(number => scenario.Resolve($"web/{number}"));
        scenario.Advance(TimeSpan.FromMinutes(20));
        Assert.Equal("[prod] All alerts resolved", scenario.Notifications[^1].Title);
    }

    [Fact]
    public void An_alert_that_fired_and_resolved_while_the_server_was_down_is_sent_by_the_next_leader()
    {
        var scenario = new Scenario { IsServerDown = true };
        scenario.Fail("web/0");
        scenario.Advance(TimeSpan.FromMinutes(4));
        Assert.NotEmpty(scenario.Recorded.Error);
        scenario.Resolve("web/0");
        scenario.Advance(TimeSpan.FromMinutes(3));
        scenario.ChangeLeader();
        scenario.IsServerDown = false;
        scenario.Advance(TimeSpan.FromMinutes(3));

        var notification = Assert.Single(scenario.Notifications);
        Assert.Contains("web/0, after ", notification.Text, StringComparison.Ordinal);
        Assert.Contains("could not be sent earlier", notification.Text, StringComparison.Ordinal);
        Assert.Empty(scenario.Recorded.Error);
    }

    [Fact]
    public void An_alert_that_fired_and_resolved_between_two_retries_is_sent_when_the_server_is_back()
    {
        var scenario = new Scenario { IsServerDown = true };
        scenario.Fail("web/0");
        scenario.Advance(TimeSpan.FromMinutes(12));
        scenario.Fail("web/1");
        scenario.Advance(TimeSpan.FromMinutes(2));
        scenario.Resolve("web/1");
        scenario.Advance(TimeSpan.FromMinutes(2));
        scenario.IsServerDown = false;
        scenario.Advance(TimeSpan.FromMinutes(6));

        Assert.Contains("- web/1, after ", Assert.Single(scenario.Notifications).Text, StringComparison.Ordinal);
    }

    /// <summary>The model is the set of alerts that a reader of all notifications would consider active.</summary>
    [Fact]
    [Trait("Length", "Slow")]
    public void After_any_sequence_of_failures_the_notifications_match_the_active_alerts() =>
        Check.One(Config.QuickThrowOnFailure.WithMaxTest(60), Prop.ForAll(ArbMap.Default.ArbFor<int>(), seed =>
            {
                var (random, scenario) = (new Random(seed), new Scenario { AreOutages = seed % 2 == 0 });
                for (var step = 0; step < 1_500; step++)
                {
                    var name = $"web/{random.Next(6)}";
                    if (random.Next(20) == 0)
                    {
                        (random.Next(2) == 0 ? scenario.Fail : (Action<string>)scenario.Resolve)(name);
                    }

                    scenario.IsServerDown = random.Next(60) == 0 ? !scenario.IsServerDown : scenario.IsServerDown;
                    if (random.Next(200) == 0)
                    {
                        scenario.ChangeLeader();
                    }

                    scenario.Advance(Step);
                }

                scenario.IsServerDown = false;
                scenario.Advance(TimeSpan.FromMinutes(40));

                Assert.Equal(scenario.Failing, scenario.ReportedAsFailing);
                Assert.Equal(scenario.Failing, scenario.Recorded.Open.Keys.Select(Notice.NameOf));
                Assert.InRange(scenario.MaxPerHour, 0, scenario.AreOutages ? 60 : 9);
                Assert.InRange(scenario.Records, 0, (int)scenario.Now.TotalMinutes + scenario.Notifications.Count + 10);
                Assert.Empty(scenario.Unreported());
            }));

    /// <summary>A simulated cluster with one receiver, in which time advances in steps.</summary>
    private sealed class Scenario
    {
        private static readonly TimeSpan RecordedBy =
            AlertPeriods.Default.Debounce + NotificationScheduler.RecordInterval + (4 * Step);

        private readonly SortedDictionary<string, TimeSpan> _failing = new(StringComparer.Ordinal);
        private readonly List<(string Name, TimeSpan From, TimeSpan To)> _past = [];
        private readonly List<TimeSpan> _leaders = [TimeSpan.Zero];
        private readonly List<(TimeSpan At, Notification Letter)> _notifications = [];
        private AlertTracker _alerts = new();
        private NotificationScheduler _scheduler = new(NotificationState.Initial("ops"), []);

        public bool AreOutages { get; init; } = true;

        public bool IsServerDown { get; set; }

        public bool IsSilenced { get; set; }

        public TimeSpan Now { get; private set; } = TimeSpan.FromHours(1);

        public NotificationState Recorded { get; private set; } = NotificationState.Initial("ops");

        public int Records { get; private set; }

        public IReadOnlyList<Notification> Notifications => [.. _notifications.Select(item => item.Letter)];

        public IEnumerable<string> Failing => _failing.Keys;

        public SortedSet<string> ReportedAsFailing { get; } = new(StringComparer.Ordinal);

        public int MaxPerHour =>
            _notifications
                .Select(item => _notifications.Count(other => other.At >= item.At && other.At < item.At + TimeSpan.FromHours(1)))
                .DefaultIfEmpty()
                .Max();

        private long NowMs => (long)Now.TotalMilliseconds;

        public void Fail(string name) => _failing.TryAdd(name, Now);

        public void Resolve(string name)
        {
            if (_failing.Remove(name, out var since))
            {
                _past.Add((name, since, Now));
            }
        }

        /// <summary>Anything that the previous leader had not recorded is lost.</summary>
        public void ChangeLeader()
        {
            _leaders.Add(Now);
            (_alerts, _scheduler) = (new AlertTracker(), new NotificationScheduler(Recorded, []));
        }

        /// <summary>Returns the alerts that lasted long enough under one leader but appear in no notification.</summary>
        public IEnumerable<(string Name, TimeSpan From, TimeSpan To)> Unreported() =>
            _past
                .Where(item =>
                    item.To - item.From > AlertPeriods.Default.Debounce + (2 * Step)
                    && !_leaders.Exists(change => change >= item.From && change <= item.From + RecordedBy)
                )
                .Where(item =>
                    !_notifications.Exists(sent =>
                        sent.At >= item.From
                        && sent.Letter.Firing.Select(notice => notice.Key)
                            .Concat(sent.Letter.Resolved.Select(ended => ended.Key))
                            .Any(key => Notice.NameOf(key) == item.Name)
                    )
                )
                .Where(item =>
                    !_notifications.Exists(sent =>
                        sent.At < item.From
                        && sent.At > item.From - TimeSpan.FromHours(3)
                        && sent.Letter.Firing.Any(notice => Notice.NameOf(notice.Key) == item.Name)
                    )
                );

        public void Advance(TimeSpan time)
        {
            for (var end = Now + time; Now < end; Now += Step)
            {
                _alerts.Update(
                    _failing.Keys.Select(name => new Notice(AlertCode.FrequentCrashes, $"instance/{name}", $"{name} is failed.")
                    {
                        IsOutage = AreOutages,
                    }),
                    Now
                );
                Send();
                if (_scheduler.ToRecord(Now) is { } state)
                {
                    (Recorded, Records) = (state, Records + 1);
                    _scheduler.OnRecorded(state);
                }
            }
        }

        private void Send()
        {
            if (_scheduler.Next("prod", _alerts, _ => true, _ => IsSilenced, Now, NowMs) is not { } notification)
            {
                return;
            }

            if (IsServerDown)
            {
                _scheduler.OnFailed("it is down", Now);
                return;
            }

            Assert.DoesNotContain(notification.Firing, notice => ReportedAsFailing.Contains(Notice.NameOf(notice.Key)));
            Assert.All(notification.Resolved.Where(ended => ended.WasNotified), ended =>
                Assert.Contains(Notice.NameOf(ended.Key), ReportedAsFailing)
            );
            notification.Resolved.ToList().ForEach(ended => ReportedAsFailing.Remove(Notice.NameOf(ended.Key)));
            notification.Firing.ToList().ForEach(notice => ReportedAsFailing.Add(Notice.NameOf(notice.Key)));
            _notifications.Add((Now, notification));
            _scheduler.OnSent(notification, NowMs);
        }
    }
}

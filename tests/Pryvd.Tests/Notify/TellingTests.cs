using FsCheck;
using FsCheck.Fluent;
using Pryvd.Model.Notices;
using Pryvd.Model.Receivers;
using Pryvd.Notify;

namespace Pryvd.Tests.Notify;

/// <summary>
/// V7: operators are notified of lasting alerts and of their resolution without being flooded, even when leaders die or the
/// receiving server is down.
/// </summary>
public sealed class TellingTests
{
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(5);

    [Fact]
    public void What_lasts_for_a_minute_is_told_once_and_its_end_as_well()
    {
        var night = new Night();
        night.Fail("web/0");
        night.Pass(TimeSpan.FromSeconds(55));
        night.Mend("web/0");
        night.Pass(TimeSpan.FromMinutes(5));
        Assert.Empty(night.Letters);

        night.Fail("web/0");
        night.Pass(TimeSpan.FromMinutes(30));
        Assert.Equal("[prod] web/0 is failed.", Assert.Single(night.Letters).Title);
        night.Mend("web/0");
        night.Pass(TimeSpan.FromMinutes(2));

        Assert.Equal(2, night.Letters.Count);
        Assert.Equal("[prod] Resolved: web/0", night.Letters[1].Title);
        Assert.Contains("- web/0, after 31 min\n", night.Letters[1].Text, StringComparison.Ordinal);
        Assert.Empty(night.Recorded.Open);
    }

    [Theory]
    [InlineData("The last run of nightly/0 failed: it ended by itself with exit code 3. 'pryvd logs nightly/0' shows its output, 'pryvd component trigger nightly' runs it now.",
        "[prod] The last run of nightly/0 failed: it ended by itself with exit code 3.")]
    [InlineData("The last backup of nightly/0 failed: restic, which keeps the backups, is not installed on n1.example, and so it has to be installed there first",
        "[prod] The last backup of nightly/0 failed: restic, which keeps the backups, is not installed on n1.example, and so it has to ...")]
    public void A_title_ends_with_a_sentence_or_else_a_word_and_the_text_has_all(string text, string title)
    {
        var letter = new Letter("prod", [new Notice(AlertCode.RunFailed, "instance/nightly/0", text)], [], 0);

        Assert.Equal(title, letter.Title);
        Assert.Contains(text, letter.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_silence_holds_back_what_was_to_be_told_already_and_ends_as_well()
    {
        var night = new Night();
        night.Fail("told/0");
        night.Pass(TimeSpan.FromMinutes(5));
        night.Fail("web/0");
        night.Fail("short/0");
        night.Pass(Matters.Lasts + Step);
        night.IsSilenced = true;
        night.Mend("told/0");
        night.Mend("short/0");
        night.Pass(TimeSpan.FromMinutes(30));
        Assert.Equal("[prod] told/0 is failed.", Assert.Single(night.Letters).Title);

        night.IsSilenced = false;
        night.Pass(TimeSpan.FromMinutes(2));
        Assert.Equal(2, night.Letters.Count);
        Assert.Equal("web/0 told/0", $"{Notice.NameOf(Assert.Single(night.Letters[1].Begun).Key)} {Notice.NameOf(Assert.Single(night.Letters[1].Over).Key)}");
    }

    [Fact]
    public void A_night_with_500_things_wrong_is_a_few_short_messages_and_a_few_entries_of_the_log()
    {
        var night = new Night();
        foreach (var number in Enumerable.Range(0, 500))
        {
            night.Fail($"web/{number}");
            night.Pass(number % 50 == 0 ? Step : TimeSpan.Zero);
        }

        night.Pass(TimeSpan.FromHours(8));
        Assert.InRange(night.Letters.Count, 1, 4);
        Assert.InRange(night.Records, 1, 6);
        Assert.All(night.Letters, letter => Assert.InRange(letter.Text.Length, 1, 1_000));
        Assert.Equal(500, night.Letters.Sum(letter => letter.Begun.Count));

        Enumerable.Range(0, 500).ToList().ForEach(number => night.Mend($"web/{number}"));
        night.Pass(TimeSpan.FromMinutes(20));
        Assert.Equal("[prod] All alerts resolved", night.Letters[^1].Title);
    }

    [Fact]
    public void What_began_and_ended_while_the_server_was_down_is_told_by_the_next_leader()
    {
        var night = new Night { IsServerDown = true };
        night.Fail("web/0");
        night.Pass(TimeSpan.FromMinutes(4));
        Assert.NotEmpty(night.Recorded.Problem);
        night.Mend("web/0");
        night.Pass(TimeSpan.FromMinutes(3));
        night.ChangeLeader();
        night.IsServerDown = false;
        night.Pass(TimeSpan.FromMinutes(3));

        var letter = Assert.Single(night.Letters);
        Assert.Contains("web/0, after ", letter.Text, StringComparison.Ordinal);
        Assert.Contains("could not be sent earlier", letter.Text, StringComparison.Ordinal);
        Assert.Empty(night.Recorded.Problem);
    }

    [Fact]
    public void What_began_and_ended_between_two_tries_is_told_once_the_server_is_back()
    {
        var night = new Night { IsServerDown = true };
        night.Fail("web/0");
        night.Pass(TimeSpan.FromMinutes(12));
        night.Fail("web/1");
        night.Pass(TimeSpan.FromMinutes(2));
        night.Mend("web/1");
        night.Pass(TimeSpan.FromMinutes(2));
        night.IsServerDown = false;
        night.Pass(TimeSpan.FromMinutes(6));

        Assert.Contains("- web/1, after ", Assert.Single(night.Letters).Text, StringComparison.Ordinal);
    }

    /// <summary>The model is the set of alerts that a reader of all notifications would consider active.</summary>
    [Fact]
    public void Through_any_night_a_reader_of_all_messages_knows_in_the_end_what_is_wrong() => Check.One(
        Config.QuickThrowOnFailure.WithMaxTest(60),
        Prop.ForAll(ArbMap.Default.ArbFor<int>(), seed =>
        {
            var (random, night) = (new Random(seed), new Night());
            for (var step = 0; step < 1_500; step++)
            {
                var name = $"web/{random.Next(6)}";
                if (random.Next(20) == 0)
                {
                    (random.Next(2) == 0 ? night.Fail : (Action<string>)night.Mend)(name);
                }

                night.IsServerDown = random.Next(60) == 0 ? !night.IsServerDown : night.IsServerDown;
                if (random.Next(200) == 0)
                {
                    night.ChangeLeader();
                }

                night.Pass(Step);
            }

            night.IsServerDown = false;
            night.Pass(TimeSpan.FromMinutes(40));

            Assert.Equal(night.Wrong, night.Believed);
            Assert.Equal(night.Wrong, night.Recorded.Open.Keys.Select(Notice.NameOf));
            Assert.InRange(night.MostInAnHour, 0, 9);
            Assert.InRange(night.Records, 0, (int)night.Now.TotalMinutes + night.Letters.Count + 10);
            Assert.Empty(night.Untold());
        }));

    /// <summary>A simulated cluster with one receiver, in which time advances in steps.</summary>
    private sealed class Night
    {
        private static readonly TimeSpan RecordedBy = Matters.Lasts + Telling.RecordsAfter + (4 * Step);

        private readonly SortedDictionary<string, TimeSpan> _wrong = new(StringComparer.Ordinal);
        private readonly List<(string Name, TimeSpan From, TimeSpan To)> _past = [];
        private readonly List<TimeSpan> _leaders = [TimeSpan.Zero];
        private readonly List<(TimeSpan At, Letter Letter)> _letters = [];
        private Matters _matters = new();
        private Telling _telling = new(Told.Nothing("ops"));

        public bool IsServerDown { get; set; }

        public bool IsSilenced { get; set; }

        public TimeSpan Now { get; private set; } = TimeSpan.FromHours(1);

        public Told Recorded { get; private set; } = Told.Nothing("ops");

        public int Records { get; private set; }

        public IReadOnlyList<Letter> Letters => [.. _letters.Select(item => item.Letter)];

        public IEnumerable<string> Wrong => _wrong.Keys;

        public SortedSet<string> Believed { get; } = new(StringComparer.Ordinal);

        public int MostInAnHour => _letters.Select(item => _letters.Count(other => other.At >= item.At && other.At < item.At + TimeSpan.FromHours(1))).DefaultIfEmpty().Max();

        private long NowMs => (long)Now.TotalMilliseconds;

        public void Fail(string name) => _wrong.TryAdd(name, Now);

        public void Mend(string name)
        {
            if (_wrong.Remove(name, out var since))
            {
                _past.Add((name, since, Now));
            }
        }

        /// <summary>Anything that the previous leader had not recorded is lost.</summary>
        public void ChangeLeader()
        {
            _leaders.Add(Now);
            (_matters, _telling) = (new Matters(), new Telling(Recorded));
        }

        /// <summary>Returns the alerts that lasted long enough under one leader but appear in no notification.</summary>
        public IEnumerable<(string Name, TimeSpan From, TimeSpan To)> Untold() => _past
            .Where(item => item.To - item.From > Matters.Lasts + (2 * Step) && !_leaders.Exists(change => change >= item.From && change <= item.From + RecordedBy))
            .Where(item => !_letters.Exists(sent => sent.At >= item.From && sent.Letter.Begun.Select(notice => notice.Key).Concat(sent.Letter.Over.Select(ended => ended.Key)).Any(key => Notice.NameOf(key) == item.Name)))
            .Where(item => !_letters.Exists(sent => sent.At < item.From && sent.At > item.From - TimeSpan.FromHours(3) && sent.Letter.Begun.Any(notice => Notice.NameOf(notice.Key) == item.Name)));

        public void Pass(TimeSpan time)
        {
            for (var end = Now + time; Now < end; Now += Step)
            {
                _matters.Look(_wrong.Keys.Select(name => new Notice(AlertCode.InstanceDown, $"instance/{name}", $"{name} is failed.") { IsOutage = true }), Now);
                Send();
                if (_telling.ToRecord(Now) is { } told)
                {
                    (Recorded, Records) = (told, Records + 1);
                    _telling.Recorded(told);
                }
            }
        }

        private void Send()
        {
            if (_telling.Next("prod", _matters, _ => true, _ => IsSilenced, Now, NowMs) is not { } letter)
            {
                return;
            }

            if (IsServerDown)
            {
                _telling.Failed("it is down", Now);
                return;
            }

            Assert.DoesNotContain(letter.Begun, notice => Believed.Contains(Notice.NameOf(notice.Key)));
            Assert.All(letter.Over.Where(ended => ended.WasTold), ended => Assert.Contains(Notice.NameOf(ended.Key), Believed));
            letter.Over.ToList().ForEach(ended => Believed.Remove(Notice.NameOf(ended.Key)));
            letter.Begun.ToList().ForEach(notice => Believed.Add(Notice.NameOf(notice.Key)));
            _letters.Add((Now, letter));
            _telling.Sent(letter, NowMs);
        }
    }
}

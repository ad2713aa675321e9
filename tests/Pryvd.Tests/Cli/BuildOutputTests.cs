using Pryvd.Cli;
using Pryvd.Cli.Client;

namespace Pryvd.Tests.Cli;

public sealed class BuildOutputTests
{
    [Theory]
    [InlineData(9, false, "")]
    [InlineData(10, false, "first\nsecond\n")]
    [InlineData(0, true, "first\nsecond\n")]
    public async Task Only_a_slow_or_verbose_build_prints_its_output(int seconds, bool isVerbose, string expected)
    {
        var clock = new FakeTimeProvider();
        await using var error = new StringWriter();
        var terminal = new Terminal
        {
            Out = TextWriter.Null,
            Error = error,
            In = Stream.Null,
            Clock = clock,
        };

        await using (var log = new BuildOutput(terminal, isVerbose))
        {
            log.WriteLine("first");
            clock.Advance(TimeSpan.FromSeconds(seconds));
            log.WriteLine("second");
        }

        clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(expected, error.ToString());
    }
}

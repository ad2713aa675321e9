using Pryvd.Agent.Core;
using Pryvd.Guard.Units;

namespace Pryvd.Tests.Guard;

/// <summary>What reaches systemd is the text and the program that the user meant.</summary>
public sealed class UnitTextTests
{
    [Theory]
    [InlineData("ExecStop", "/bin/x %n $MAINPID ${A}", "a%hb$c", "/bin/x %n $MAINPID a%%hb$$c")]
    [InlineData("ExecStop", "/bin/rm ${A}", "a b;'c\"\\", @"/bin/rm a\x20b\x3b\x27c\x22\x5c")]
    [InlineData("ExecPaths", "${A}", "/a /b", "/a /b")]
    [InlineData("PIDFile", "${A}/pid", "/run/a%i$b", "/run/a%%i$b/pid")]
    [InlineData("MemoryHigh", "${A}", "80%", "80%")]
    public void The_value_of_a_variable_is_not_expanded_again(string key, string text, string value, string written) =>
        Assert.Equal(
            $"{key}={written}",
            StartRequestBuilder.UnitLine(
                key,
                text,
                new Dictionary<string, string> { ["A"] = value },
                new Dictionary<string, string>()
            )
        );

    [Theory]
    [InlineData("/var/lib/pryvd/components/a/1/run", true, "/usr/bin/nice")]
    [InlineData("/var/lib/pryvd/components/a/1/run", false, "/var/lib/pryvd/components/a/1/run")]
    [InlineData("/usr/sbin/nginx", true, "/usr/sbin/nginx")]
    public void With_SELinux_an_artifact_is_started_through_a_program_of_the_system(string program, bool hasSeLinux, string first)
    {
        var command = UnitProperties.CommandOf([program, "-x"], hasSeLinux);

        Assert.Equal(first, command[0]);
        Assert.Equal([program, "-x"], command.TakeLast(2));
    }
}

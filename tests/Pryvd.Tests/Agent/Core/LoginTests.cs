using Pryv.Consensus;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Core;

/// <summary>Instances get the same environment as a program that is started from a login on the machine.</summary>
public sealed class LoginTests
{
    [Fact]
    public void A_locale_file_that_cannot_be_read_is_skipped()
    {
        using var folder = new TemporaryFolder();
        File.CreateSymbolicLink(folder.In("dangling"), folder.In("missing"));
        File.CreateSymbolicLink(folder.In("loop"), folder.In("loop"));
        Directory.CreateDirectory(folder.In("directory"));
        File.WriteAllText(folder.In("locale.conf"), "LANG=fr_FR.UTF-8\n");
        string[] unreadable = [folder.In("dangling"), folder.In("loop"), folder.In("directory")];

        Assert.Equal("C.UTF-8", LoginLocale.Read(unreadable)["LANG"]);
        Assert.Equal("fr_FR.UTF-8", LoginLocale.Read([.. unreadable, folder.In("locale.conf")])["LANG"]);
    }

    [Fact]
    public void The_locale_defaults_to_that_of_the_machine_and_a_component_may_override_it()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(
            folder.In("locale"),
            "# made by an installer\nLANG=\"de_DE.UTF-8\"\nLC_TIME=en_GB.UTF-8\nLANGUAGE=\nPATH=/evil\n"
        );
        var locale = LoginLocale.Read([folder.In("nowhere"), folder.In("locale")]);

        Assert.Equal(new Dictionary<string, string> { ["LANG"] = "de_DE.UTF-8", ["LC_TIME"] = "en_GB.UTF-8" }, locale);
        Assert.Equal("C.UTF-8", LoginLocale.Read([folder.In("nowhere")])["LANG"]);

        var self = new AgentSelf(new NodeId("n"), "run", "n1", "dc1", "10.0.0.1", "/s", new AgentPaths("/data"))
        {
            User = "operator",
            Locale = locale,
        };
        var plain = StartRequestBuilder.EnvironmentOf(Make.Assignment(Make.Core0, 1), self, Epoch.First, Configuration.None);
        Assert.Equal(("de_DE.UTF-8", "operator", "operator"), (plain["LANG"], plain["USER"], plain["LOGNAME"]));
        var own = Make.Spec("core") with
        {
            User = "postgres",
            Environment = new Dictionary<string, string> { ["LANG"] = "C" },
        };
        var chosen = StartRequestBuilder.EnvironmentOf(
            Make.Assignment(Make.Core0, 1, own),
            self,
            Epoch.First,
            Configuration.None
        );
        Assert.Equal(("C", "postgres"), (chosen["LANG"], chosen["USER"]));
    }

    [RootFact]
    public void A_user_may_be_named_by_number()
    {
        var byName = UserAccount.Find("nobody");

        Assert.Equal(byName, UserAccount.Find($"{byName.User}"));
        Assert.Contains(
            "no user 4294967294",
            Assert.Throws<IOException>(() => UserAccount.Find("4294967294")).Message,
            StringComparison.Ordinal
        );
    }
}

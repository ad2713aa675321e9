using Pryv.Internal.V1;
using Pryvd.Guard;
using Pryvd.Guard.Units;

namespace Pryvd.Tests.Guard.Units;

/// <summary>R11: the unit settings of a component are written to the drop-in file that systemd reads with the unit.</summary>
public sealed class UnitDropInTests
{
    [Fact]
    public void Each_setting_has_its_section_and_the_instance_can_write_to_its_own_folder()
    {
        var request = new GuardUnitOrder
        {
            Order = new GuardOrder { WorkingDirectory = "/data/100% \"a\"", Environment = { "PRYVD_DATA=/data/b" } },
            Settings = { "KillMode=process", "RequiresMountsFor=/srv", "ProtectSystem=strict", "ExecStop=/bin/a" },
        };

        Assert.Equal(
            "[Service]\nKillMode=process\nProtectSystem=strict\nExecStop=/bin/a\n[Unit]\nRequiresMountsFor=/srv\n"
                + "[Service]\nReadWritePaths=\"-/data/b\" \"-/data/100%% \\\"a\\\"\"\n",
            UnitDropIn.TextOf(request)
        );
        Assert.Equal(("process", true), (UnitDropIn.KillModeOf(request), UnitDropIn.HasStop(request)));
        Assert.Equal(
            ("", "control-group"),
            (UnitDropIn.KillModeOf(new GuardUnitOrder()), UnitDropIn.KillModeOf(new GuardUnitOrder { Settings = { "Nice=5" } }))
        );
    }

    [Theory]
    [InlineData("Nice=5\nUser=root")]
    [InlineData("ExecStartPre=/bin/a \\")]
    public void The_value_of_a_variable_cannot_inject_another_setting(string line) =>
        Assert.Throws<GuardException>(() => UnitDropIn.TextOf(new GuardUnitOrder { Settings = { line } }));
}

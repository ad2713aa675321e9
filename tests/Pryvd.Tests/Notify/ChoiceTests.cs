using Pryvd.Health;
using Pryvd.Model.Notices;
using Pryvd.Model.Receivers;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Notify;

/// <summary>V7: a receiver can limit its alerts to certain components, groups or kinds.</summary>
public sealed class ChoiceTests
{
    [Theory]
    [InlineData("", "node/n1 node/n2 instance/web/0 instance/core/0")]
    [InlineData(""", "components": ["web"]""", "instance/web/0")]
    [InlineData(""", "groups": ["eu"]""", "node/n1 instance/web/0")]
    [InlineData(""", "kinds": ["node"]""", "node/n1 node/n2")]
    [InlineData(""", "groups": ["us"], "kinds": ["instance"]""", "instance/core/0")]
    public void A_receiver_is_told_what_it_asked_for(string choice, string expected)
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000), group: "eu");
        world.PutComponent(TestSpec.Of("web", 1));
        world.Settle();
        world.Cordon("n1", cordoned: true);
        world.AddNode("n2", new NodeCapacity(8_000, 8_000), group: "us");
        world.PutComponent(TestSpec.Of("core", 1));
        world.Settle();
        Notice[] notices =
        [
            new(AlertCode.NodeDead, "node/n1", ""), new(AlertCode.NodeDead, "node/n2", ""),
            new(AlertCode.InstanceDown, "instance/web/0", ""), new(AlertCode.InstanceDown, "instance/core/0", ""),
        ];

        var setting = ReceiverJson.Read("ops", $$"""{"mail": "ops@example.com"{{choice}}}""");

        Assert.Equal(expected, string.Join(' ', notices.Where(notice => setting.Wants(world.State, notice)).Select(notice => notice.Subject)));
    }
}

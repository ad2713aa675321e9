using Pryvd.Model.Alerts;
using Pryvd.Model.Receivers;
using Pryvd.Notify;
using Pryvd.Notify.Sending;

namespace Pryvd.Tests.Notify;

/// <summary>V7: the notification that each service gets when 500 alerts fire together.</summary>
public sealed class AlertStormTests : IDisposable
{
    private readonly HookServer _web = new();

    public void Dispose() => _web.Dispose();

    /// <summary>Each case gives a receiver format and the maximum number of characters that its service accepts.</summary>
    [Theory]
    [InlineData("slack", 40_000)]
    [InlineData("discord", 2_300)]
    [InlineData("ntfy", 4_096)]
    [InlineData("teams", 28_000)]
    [InlineData("http", 4_096)]
    public async Task Many_alerts_become_one_short_message_in_which_a_large_component_does_not_hide_the_others(
        string format,
        int maxLength
    )
    {
        var alerts = Enumerable
            .Range(0, 498)
            .Select(number => $"batch/{number}")
            .Append("database/0")
            .Select(name => new Notice(
                AlertCode.InstanceDown,
                $"instance/{name}",
                $"{name} is crash_loop; 'pryvd explain {name}' shows why."
            )
            {
                IsOutage = true,
            })
            .Append(
                new Notice(AlertCode.BackupFailed, "instance/shop/0", "The last backup of shop/0 failed: the place is full.")
            );
        using var sender = new NotificationSender((_, _, _, _) => throw new InvalidOperationException("no command runs here"));
        var setting = ReceiverJson.Read("ops", $$"""{"{{format}}": "{{_web.Address}}/hook"}""");

        var answer = await sender.SendAsync(
            setting,
            new Notification("prod", [.. alerts], [], 0),
            "n1",
            TimeSpan.FromSeconds(20),
            CancellationToken.None
        );

        Assert.True(answer.IsDelivered, answer.Text);
        var request = Assert.Single(_web.Requests);
        Assert.InRange(request.Body.Length, 1, maxLength);
        Assert.Contains("500 new alerts, 500 of them critical", request.Title ?? request.Body, StringComparison.Ordinal);
        Assert.All(["batch, 498 times: batch/0 is crash_loop", "database/0 is crash_loop", "backup of shop/0 failed"], part =>
            Assert.Contains(part, request.Body, StringComparison.Ordinal)
        );
    }

    /// <summary>Telegram and other services reject a message that exceeds their limit.</summary>
    [Fact]
    public async Task The_text_in_a_template_fits_the_limit_of_chat_services()
    {
        var alerts = Enumerable
            .Range(0, 20)
            .Select(number => new Notice(AlertCode.InstanceDown, $"instance/web{number}/0", new string('x', 400)));
        using var sender = new NotificationSender((_, _, _, _) => throw new InvalidOperationException("no command runs here"));
        var setting = ReceiverJson.Read(
            "ops",
            $$"""{"http": "{{_web.Address}}/hook", "body": {"chat_id": "7", "text": "${text}"} }"""
        );

        Assert.True(
            (
                await sender.SendAsync(
                    setting,
                    new Notification("prod", [.. alerts], [], 0),
                    "n1",
                    TimeSpan.FromSeconds(20),
                    CancellationToken.None
                )
            ).IsDelivered
        );

        Assert.InRange(Assert.Single(_web.Requests).Body.Length, 3_000, 4_096);
    }
}

using Pryvd.Model.Notices;
using Pryvd.Model.Receivers;
using Pryvd.Notify;
using Pryvd.Notify.Sending;

namespace Pryvd.Tests.Notify;

/// <summary>V7: the notification that each service gets when 500 alerts fire together.</summary>
public sealed class StormTests : IDisposable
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
    public async Task It_is_one_short_message_in_which_nothing_hides_behind_a_component_with_many_instances(string form, int most)
    {
        var wrong = Enumerable.Range(0, 498).Select(number => $"batch/{number}").Append("database/0")
            .Select(name => new Notice(AlertCode.InstanceDown, $"instance/{name}", $"{name} is crash_loop; 'pryvd component explain {name}' says why.") { IsOutage = true })
            .Append(new Notice(AlertCode.BackupFailed, "instance/shop/0", "The last backup of shop/0 failed: the place is full."));
        using var sender = new Sender((_, _, _, _) => throw new InvalidOperationException("no command runs here"));
        var setting = ReceiverJson.Read("ops", $$"""{"{{form}}": "{{_web.Address}}/hook"}""");

        var answer = await sender.SendAsync(setting, new Letter("prod", [.. wrong], [], 0), "n1", TimeSpan.FromSeconds(20), CancellationToken.None);

        Assert.True(answer.IsDone, answer.Text);
        var request = Assert.Single(_web.Requests);
        Assert.InRange(request.Body.Length, 1, most);
        Assert.Contains("500 new alerts, including 499 outages", request.Title ?? request.Body, StringComparison.Ordinal);
        Assert.All(["batch, 498 times: batch/0 is crash_loop", "database/0 is crash_loop", "backup of shop/0 failed"], part => Assert.Contains(part, request.Body, StringComparison.Ordinal));
    }

    /// <summary>Telegram and other services reject a message that exceeds their limit.</summary>
    [Fact]
    public async Task A_template_gets_no_more_text_than_chats_take()
    {
        var wrong = Enumerable.Range(0, 20).Select(number => new Notice(AlertCode.InstanceDown, $"instance/web{number}/0", new string('x', 400)));
        using var sender = new Sender((_, _, _, _) => throw new InvalidOperationException("no command runs here"));
        var setting = ReceiverJson.Read("ops", $$"""{"http": "{{_web.Address}}/hook", "body": {"chat_id": "7", "text": "${text}"} }""");

        Assert.True((await sender.SendAsync(setting, new Letter("prod", [.. wrong], [], 0), "n1", TimeSpan.FromSeconds(20), CancellationToken.None)).IsDone);

        Assert.InRange(Assert.Single(_web.Requests).Body.Length, 3_000, 4_096);
    }
}

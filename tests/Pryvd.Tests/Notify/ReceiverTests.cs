using System.Net.Sockets;
using System.Text.Json;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Notify;

/// <summary>V7: a leader sends notifications to real web and mail servers.</summary>
public sealed class ReceiverTests(OneNode cluster) : IClassFixture<OneNode>, IDisposable
{
    private readonly HookServer _web = new();
    private readonly MailServer _mail = new();

    private TestNode Node => cluster.Node;

    private Receivers.ReceiversClient Receivers => new(Node.Channel);

    public void Dispose()
    {
        _web.Dispose();
        _mail.Dispose();
    }

    [Theory]
    [InlineData("""{"slack": "URL/hook"}""", "text", "*[demo] Test*")]
    [InlineData("""{"discord": "URL/hook"}""", "content", "**[demo] Test**")]
    [InlineData("""{"teams": "URL/hook"}""", "attachments", "AdaptiveCard")]
    [InlineData("""{"http": "URL/hook"}""", "title", "[demo] Test")]
    [InlineData("""{"http": "URL/hook", "body": {"msg": "${title} \"now\"", "level": 3}}""", "msg", "[demo] Test \"now\"")]
    public async Task Each_service_gets_the_form_that_it_reads(string setting, string field, string expected)
    {
        await SetAsync("form", setting.Replace("URL", _web.Address, StringComparison.Ordinal));
        var reply = await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "form" }, Ask.InTime);

        Assert.Equal((true, "127.0.0.1 answered 200 OK: ok"), (reply.Delivered, reply.Answer));
        using var body = JsonDocument.Parse(Assert.Single(_web.Requests).Body);
        Assert.Contains(expected, body.RootElement.GetProperty(field).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_lets_others_write_there_is_shown_to_nobody()
    {
        await SetAsync("hidden", $$"""{"ntfy": "{{_web.Address}}/topic-k7s2", "headers": {"Authorization": "Bearer t0ps3cret"} }""");
        _web.Answer = (403, "Bearer t0ps3cret may not write to /topic-k7s2: t0ps3cret is too old");
        var reply = await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "hidden" }, Ask.InTime);

        Assert.Equal((false, "127.0.0.1 answered 403 Forbidden: *** may not write to ***: *** is too old"), (reply.Delivered, reply.Answer));
        Assert.Equal(("/topic-k7s2", "[demo] Test", "Bearer t0ps3cret"), (_web.Requests[0].Path, _web.Requests[0].Title, _web.Requests[0].Authorization));
        var shown = await Node.Vars.GetVarAsync(new GetVarRequest { Key = "pryvd.notify.hidden" }, Ask.InTime);
        Assert.True(shown.Var.Secret);
        Assert.DoesNotContain("ntfy", shown.Var.Json, StringComparison.Ordinal);
        Assert.Equal(_web.Address, (await Receivers.ListReceiversAsync(new ListReceiversRequest(), Ask.InTime)).Receivers.Single(receiver => receiver.Name == "hidden").To);
    }

    [Theory]
    [InlineData("http")]
    [InlineData("alive")]
    public async Task All_web_requests_have_the_headers_of_the_setting(string form)
    {
        await SetAsync("headers", $$"""{"{{form}}": "{{_web.Address}}/hook", "headers": {"Authorization": "Bearer t0ps3cret", "Content-Type": "text/json"} }""");
        Assert.True((await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "headers" }, Ask.InTime)).Delivered);
        Assert.All(_web.Requests, request => Assert.Equal("Bearer t0ps3cret", request.Authorization));
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.notify.headers" }, Ask.InTime);
    }

    [Fact]
    public async Task Alertmanager_hears_what_is_so_in_its_own_form()
    {
        await SetAsync("alerts", $$"""{"alertmanager": "{{_web.Address}}"}""");

        Assert.True((await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "alerts" }, Ask.InTime)).Delivered);
        using var body = JsonDocument.Parse(Assert.Single(_web.Requests).Body);
        Assert.Equal(("/api/v2/alerts", "PryvdMessage"), (_web.Requests[0].Path, body.RootElement[0].GetProperty("labels").GetProperty("alertname").GetString()));
        Assert.True(body.RootElement[0].GetProperty("startsAt").GetDateTimeOffset() <= DateTimeOffset.UtcNow);
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.notify.alerts" }, Ask.InTime);
    }

    [Fact]
    public async Task A_ping_that_healthchecks_ignores_is_not_delivered()
    {
        _web.Answer = (200, "OK (not found)");
        await SetAsync("switch", $$"""{"alive": "{{_web.Address}}/ping"}""");

        Assert.False((await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "switch" }, Ask.InTime)).Delivered);
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.notify.switch" }, Ask.InTime);
    }

    [Fact]
    public async Task One_rejected_mail_address_does_not_silence_the_others()
    {
        await SetAsync("team", $$"""{"mail": "unknown@example.com, ops@example.com", "server": "{{_mail.Address}}"}""");

        var reply = await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "team" }, Ask.InTime);

        Assert.True(reply.Delivered);
        Assert.Contains("unknown@example.com", reply.Answer, StringComparison.Ordinal);
        Assert.Single(_mail.Mails);
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.notify.team" }, Ask.InTime);
    }

    [Fact]
    public async Task Mail_is_delivered_and_a_refusal_is_told_in_the_words_of_the_server()
    {
        await SetAsync("mail", $$"""{"mail": "ops@example.com", "server": "{{_mail.Address}}", "from": "pryvd@example.com"}""");
        Assert.EndsWith("accepted the mail: queued as 42", (await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "mail" }, Ask.InTime)).Answer, StringComparison.Ordinal);
        Assert.Contains("Subject: [demo] Test\n", Assert.Single(_mail.Mails), StringComparison.Ordinal);

        _mail.OfRecipient = "550 nobody here is called ops";
        var refused = await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "mail" }, Ask.InTime);
        Assert.False(refused.Delivered);
        Assert.Contains("nobody here is called ops", refused.Answer, StringComparison.Ordinal);
    }

    /// <summary>A local mail server usually has a self-signed certificate, which proves nothing about its identity.</summary>
    [Fact]
    public async Task The_mail_server_of_this_machine_needs_no_certificate_from_an_authority()
    {
        _mail.OffersTls = true;
        await SetAsync("mail", $$"""{"mail": "ops@example.com", "server": "{{_mail.Address}}", "user": "pryvd", "password": "t0ps3cret"}""");

        var reply = await Receivers.TestReceiverAsync(new TestReceiverRequest { Name = "mail" }, Ask.InTime);

        Assert.EndsWith("accepted the mail: queued as 42", reply.Answer, StringComparison.Ordinal);
        Assert.Single(_mail.Mails);
    }

    [Theory]
    [InlineData(SocketError.HostNotFound, "the host name smtp.example cannot be resolved")]
    [InlineData(SocketError.TryAgain, "the host name smtp.example cannot be resolved")]
    [InlineData(SocketError.ConnectionRefused, "Connection refused")]
    public void A_server_whose_name_cannot_be_looked_up_is_named(SocketError problem, string expected) =>
        Assert.Equal(expected, Pryvd.Notify.Sending.Answer.Why(new SocketException((int)problem), "smtp.example"));

    [Theory]
    [InlineData("""{"slack": "hooks.slack.com"}""", "begins with http")]
    [InlineData("""{"mail": "ops@example.com", "kinds": ["discs"]}""", "none of cluster, node")]
    [InlineData("""{"mail": "ops@example.com", "user": "ops"}""", "together")]
    [InlineData("""{"mail": "a@b", "slack": "http://x"}""", "mail and slack")]
    [InlineData("""{"command": ["wall"]}""", "absolute path")]
    [InlineData("""{"http": "http://x", "headers": {"Accept": "a", "accept": "b"}}""", "header twice")]
    [InlineData("\"ops@example.com\"", "must be an object")]
    public async Task A_setting_that_cannot_work_is_refused_when_it_is_made(string setting, string reason) =>
        Assert.Contains(reason, (await Ask.RefusedAsync(StatusCode.InvalidArgument, () => SetAsync("wrong", setting))).Status.Detail, StringComparison.Ordinal);

    /// <summary>This test advances the clock manually.</summary>
    [Fact]
    public async Task The_leader_tells_what_status_says_tries_again_and_says_when_it_cannot()
    {
        _web.Answer = (503, "closed for the night");
        await SetAsync("night", $$"""{"http": "{{_web.Address}}/night", "kinds": ["machine"]}""");
        await SetAsync("mail", $$"""{"mail": "ops@example.com", "server": "{{_mail.Address}}", "kinds": ["message"]}""");
        await SetAsync("alive", $$"""{"alive": "{{_web.Address}}/alive"}""");
        await Node.Vars.SetVarsAsync(Ask.Set("cluster", "pryvd.discovery.night", """{"file": "/no/such/file", "every": "1s"}"""), Ask.InTime);

        await PassUntilAsync(() => _mail.Mails.Any(mail => mail.Contains("Notifications to night are failing", StringComparison.Ordinal)));
        Assert.Contains((await Status()).Notices, notice => notice.Contains("closed for the night", StringComparison.Ordinal));

        _web.Answer = (200, "");
        await PassUntilAsync(async () => !(await Status()).Notices.Any(notice => notice.Contains("Notifications to night", StringComparison.Ordinal)));
        Assert.Contains("Source night of machines", Told("/night"), StringComparison.Ordinal);
        Assert.Contains(_web.Requests, request => request.Path == "/alive");

        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.discovery.night" }, Ask.InTime);
        await PassUntilAsync(() => Told("/night").Contains("RESOLVED", StringComparison.Ordinal));
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.notify.night" }, Ask.InTime);
        await Within.UntilAsync(() => !Node.Session.Store.Read().State.Told.ContainsKey("night"));
    }

    /// <summary>The setting is sealed for another variable, as it could be after a failed restore.</summary>
    [Fact]
    public async Task A_receiver_whose_setting_cannot_be_read_is_named_everywhere_until_it_is_set_again()
    {
        await SetAsync("watcher", $$"""{"http": "{{_web.Address}}/watcher", "kinds": ["message"]}""");
        var foreign = Node.Session.Store.Read().State.Vars.Find(new VarName(VarScope.Cluster, "pryvd.notify.watcher"))!.Sealed;
        await LeaderCalls.ProposeAsync(Node.Session, Make.Envelope(envelope => envelope.SetVars = new SetVars { Writes = { new VarWrite { Scope = "cluster", Key = "pryvd.notify.blind", Sealed = foreign } } }).At(Node.Session.Time.NowMs));

        await PassUntilAsync(() => Told("/watcher").Contains("blind receives no notifications: its setting cannot be read", StringComparison.Ordinal));
        Assert.Contains((await Status()).Notices, notice => notice.Contains("pryvd var set pryvd.notify.blind=", StringComparison.Ordinal));
        var listed = (await Receivers.ListReceiversAsync(new ListReceiversRequest(), Ask.InTime)).Receivers;
        Assert.Contains("cannot be read", listed.Single(receiver => receiver.Name == "blind").Problem, StringComparison.Ordinal);
        Assert.Equal("http", listed.Single(receiver => receiver.Name == "watcher").Form);

        await SetAsync("blind", $$"""{"http": "{{_web.Address}}/blind", "kinds": ["message"]}""");
        await PassUntilAsync(async () => !(await Status()).Notices.Any(notice => notice.StartsWith("blind ", StringComparison.Ordinal)));
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.notify.blind" }, Ask.InTime);
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.notify.watcher" }, Ask.InTime);
    }

    [Fact]
    public async Task What_is_silenced_is_told_once_the_silence_is_over_if_it_lasts()
    {
        await SetAsync("quiet", $$"""{"http": "{{_web.Address}}/quiet", "kinds": ["machine"]}""");
        await Ask.RefusedAsync(StatusCode.NotFound, async () => await Receivers.SetSilenceAsync(new SetSilenceRequest { Names = { "machines" }, ForMs = 1 }, Ask.InTime));
        await Receivers.SetSilenceAsync(new SetSilenceRequest { ForMs = 700_000 }, Ask.InTime);
        await Receivers.SetSilenceAsync(new SetSilenceRequest { Names = { "machine" }, ForMs = 600_000 }, Ask.InTime);
        Assert.NotEqual(0, (await Receivers.SetSilenceAsync(new SetSilenceRequest { Names = { "machine" } }, Ask.InTime)).UntilMs);
        Assert.Equal(0, (await Receivers.SetSilenceAsync(new SetSilenceRequest(), Ask.InTime)).UntilMs);
        await Receivers.SetSilenceAsync(new SetSilenceRequest { Names = { "machine" }, ForMs = 600_000 }, Ask.InTime);
        await Node.Vars.SetVarsAsync(Ask.Set("cluster", "pryvd.discovery.repairs", """{"file": "/no/such/file", "every": "1s"}"""), Ask.InTime);

        var soon = Node.Clock.Passed + TimeSpan.FromMinutes(5);
        await PassUntilAsync(() => Node.Clock.Passed > soon);
        Assert.Equal("", Told("/quiet"));
        Assert.Contains((await Status()).Notices, notice => notice.StartsWith("Notifications about machine are silenced for another ", StringComparison.Ordinal));
        await PassUntilAsync(() => Told("/quiet").Contains("Source repairs of machines", StringComparison.Ordinal));
        Assert.InRange(Node.Clock.Passed - soon, TimeSpan.FromMinutes(4), TimeSpan.FromMinutes(30));

        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.discovery.repairs" }, Ask.InTime);
        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "cluster", Key = "pryvd.notify.quiet" }, Ask.InTime);
    }

    private async Task<StatusReply> Status() => await new Cluster.ClusterClient(Node.Channel).GetStatusAsync(new StatusRequest(), Ask.InTime);

    private string Told(string path) => _web.Requests.LastOrDefault(request => request.Path == path).Body ?? "";

    private Task PassUntilAsync(Func<bool> holds) => PassUntilAsync(() => Task.FromResult(holds()));

    private async Task PassUntilAsync(Func<Task<bool>> holds)
    {
        try
        {
            await Within.UntilAsync(
                () =>
                {
                    // The cluster's time follows the clocks of its nodes.
                    Node.Clock.Passed += TimeSpan.FromSeconds(1);
                    Node.Clock.Ahead += TimeSpan.FromSeconds(1);
                    return holds();
                },
                TimeSpan.FromMinutes(1));
        }
        catch (OperationCanceledException)
        {
            var said = Node.Log.Lines.Where(line => line.Contains("notifi", StringComparison.OrdinalIgnoreCase)).TakeLast(30);
            Assert.Fail($"{string.Join('\n', said)}\n{string.Join('\n', (await Status()).Notices)}\n{Node.Session.Store.Read().State.Told.Count} told, {_mail.Mails.Count} mails: {string.Join('\n', _mail.Mails)}");
        }
    }

    private async Task SetAsync(string name, string json) => await Node.Vars.SetVarsAsync(Ask.Set("cluster", "pryvd.notify." + name, json), Ask.InTime);
}

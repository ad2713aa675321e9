using Pryvd.Agent.Drivers;

namespace Pryvd.Tests.Agent.Core;

/// <summary>The content of a shared folder follows the deploys, in whatever order the services start.</summary>
public sealed class ContentSendersTests
{
    /// <summary>The content of each service, and the number of the deploy that has last changed the service.</summary>
    private readonly Dictionary<string, (string Version, int Deploy)> _deployed = [];
    private Dictionary<string, string> _record = [];
    private string _content = "";
    private int _deploys;

    [Fact]
    public void The_last_deploy_wins_once_its_services_have_started()
    {
        string[] services = ["web", "worker", "cron"];
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            _record = [];
            Deploy("first", services);
            for (var step = 0; step < 10; step++)
            {
                var changed = random.GetItems(services, 2);
                Deploy($"{step}", changed);
                if (random.Next(3) == 0)
                {
                    continue;
                }

                Array.ForEach([.. random.GetItems(services, 2), changed[0], .. random.GetItems(services, 3)], Start);
                Assert.Equal($"{step}", _content);
            }
        }
    }

    [Fact]
    public void A_deploy_can_return_to_the_content_that_another_service_still_has()
    {
        Deploy("old", "web", "worker");
        Start("web");
        Deploy("new", "web");
        Start("web");

        Deploy("old", "web");
        Start("web");

        Assert.Equal("old", _content);
    }

    [Fact]
    public void Without_a_record_an_older_service_leaves_the_folder_alone()
    {
        Deploy("old", "web", "worker");
        Deploy(_content = "new", "web");

        Start("worker");

        Assert.Equal("new", _content);
    }

    private void Deploy(string version, params string[] services)
    {
        _deploys++;
        Array.ForEach(services, service => _deployed[service] = (version, _deploys));
    }

    private void Start(string service)
    {
        var own = _deployed[service];
        var others =
            from other in _deployed
            where other.Key != service
            select new ContentSenders.Other(other.Key, other.Value.Version, other.Value.Deploy > own.Deploy);
        var senders = new ContentSenders(service, own.Version, [.. others]);
        if (senders.IsCurrent(_record))
        {
            (_content, _record) = (own.Version, senders.After(_record));
        }
    }
}

using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Rpc;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Access;

/// <summary>A leader and another node, with one component in each of three namespaces. No instance really runs.</summary>
public sealed class TenantCluster : IAsyncLifetime
{
    /// <summary>Part of every name outside the namespace staging.</summary>
    internal const string Foreign = "foreign";

    private readonly TokenFiles _tokens = new();
    private ArtifactContent _image = null!;

    internal TestNode Leader { get; private set; } = null!;

    internal TestNode Other { get; private set; } = null!;

    /// <summary>The first one is in staging.</summary>
    internal List<Tenant> Tenants { get; } = [];

    public async Task InitializeAsync()
    {
        Leader = await TestNode.InitAsync(withPort: true, callers: _tokens.Callers());
        await FirstReport.WaitAsync(Leader.Session);
        Other = await TestNode.StartAsync("n2");
        var token = await Leader.Tokens.CreateTokenAsync(new CreateTokenRequest { Role = "observer" }, TestCalls.WithDeadline);
        await Other.Host.ChangeAsync(async () =>
        {
            await JoinFlow.RunAsync(Other.Host, [HostAndPort.Parse(Leader.Host.Address, 0)!], token.Token, "", [], null, default);
            return true;
        });
        await Within.UntilAsync(() => Other.Session.Age is not null);
        await AsRootAsync("Networks/SetNetwork", "'enabled':true,'settings':{'range':'10.74.0.0/16','port':7411,'mtu':1420}");
        await AsRootAsync("Vars/SetVars", $"'vars':[{{'key':'{Foreign}.key','json':'1','secret':true}}]");
        _image = await PutImageAsync(Leader.Channel, "first");
        foreach (var (space, name) in new[] { ("default", Foreign), ($"{Foreign}-space", Foreign), ("staging", "shop") })
        {
            await AddTenantAsync(space, name);
        }
    }

    public async Task DisposeAsync()
    {
        await Other.DisposeAsync();
        await Leader.DisposeAsync();
        _tokens.Dispose();
    }

    internal static async Task<string> UploadAsync(ChannelBase channel, byte[] content)
    {
        var sha256 = Convert.ToHexStringLower(SHA256.HashData(content));
        using var upload = new Artifacts.ArtifactsClient(channel).PutArtifact(TestCalls.WithDeadline);
        await upload.RequestStream.WriteAsync(
            new PutArtifactRequest
            {
                Sha256 = sha256,
                Size = content.Length,
                Data = ByteString.CopyFrom(content),
            }
        );
        await upload.RequestStream.CompleteAsync();
        await upload;
        return sha256;
    }

    internal static async Task<ArtifactContent> PutImageAsync(ChannelBase channel, string content)
    {
        var layer = await UploadAsync(channel, System.Text.Encoding.UTF8.GetBytes(content));
        var request = new PutImageRequest
        {
            Config = ByteString.CopyFromUtf8($$"""{"rootfs":{"diff_ids":["sha256:{{layer}}"]} }"""),
            Uploads = { [$"sha256:{layer}"] = layer },
        };
        return await new Artifacts.ArtifactsClient(channel).PutImageAsync(request, TestCalls.WithDeadline);
    }

    /// <summary>Returns the field 'files' of a request, with one container.</summary>
    internal string Files(string name, string partKeys = "", string keys = "", ArtifactContent? image = null)
    {
        var yaml = $"component: {name}\nparts:\n  web:\n    image: app:1\n    {partKeys}\n{keys}";
        return $"'files':[{new ComponentFile { Name = "test.yaml", Yaml = yaml, Artifacts = { ["app:1"] = image ?? _image } }}]";
    }

    internal async Task<string> AsRootAsync(string path, string request = "")
    {
        var (code, text) = await CredentialClient.CallAsync(Leader.Channel, path, request);
        Assert.True(code == StatusCode.OK, $"{path}: {code} {text}");
        return text;
    }

    internal async Task<string> GrantAsync(string name, string role, string space, long seconds = 0)
    {
        var request = $"'name':'{name}','role':'{role}','namespace':'{space}','ttlSeconds':{seconds},'replace':true";
        return CreateGrantReply.Parser.ParseJson(await AsRootAsync("Grants/CreateGrant", request)).Credential;
    }

    /// <summary>Logs in to the node that is not the leader.</summary>
    internal async Task<CredentialClient> LogInAsync(string role, string space) =>
        new(Other.Host.Address, await GrantAsync("ana", role, space));

    /// <summary>The new tenant becomes the first one.</summary>
    internal async Task AddTenantAsync(string space, string name)
    {
        if (space != "default")
        {
            await AsRootAsync("Namespaces/PutNamespace", $"'name':'{space}','create':true");
        }

        var component = Pryvd.Model.Namespaces.NamespaceName.Qualify(space, name);
        var files = Files(
            name,
            keys: $"ports: {{ http: {{ part: web, port: 80 }} }}\nroutes: {{ {name}.{space}.example: http }}"
        );
        await AsRootAsync("Components/ApplyComponents", $"'namespace':'{space}',{files}");
        var placement = new Decision
        {
            Component = component,
            Action = "place",
            Ports = { ["http"] = 21_000 + Tenants.Count },
            Reason = "test",
            ComponentVersion = 1,
        };
        await HealthyInstance.PlaceAsync(Leader, "n1", placement);
        await AsRootAsync(
            "Vars/SetVars",
            $"'scope':'component/{component}','vars':[{{'key':'password','json':'1','secret':true}}]"
        );
        await AsRootAsync(
            "Users/AddUsers",
            $"'component':'{component}','users':[{{'name':'{name}','instance':'{component}/0'}}]"
        );
        await GrantAsync($"{name}-{space}", "view", space);

        var envelope = RequestIds.Envelope("", new Pryvd.Model.Actor("n1", 0, 1), "test");
        envelope.PutJob = new PutJob
        {
            Job = new JobRecord
            {
                Kind = "restore",
                State = "failed",
                Step = "fetch",
                Subjects = { $"instance/{component}/0" },
            },
        };
        var job = (await LeaderCalls.ProposeAsync(Leader.Session, envelope)).Versions[0];

        var home = Directory.CreateDirectory($"{new AgentPaths(Leader.Host.Folder.Path).Homes}/{component}/0");
        await File.WriteAllTextAsync($"{home}/data", "1");
        var copies = ListCopiesReply.Parser.ParseJson(await AsRootAsync("DataCopies/ListCopies", $"'component':'{component}'"));
        Tenants.Insert(0, new Tenant(space, component, files, job, copies.Copies.Single().Id));
        await Other.Session.ReadIndexAsync();
    }

    internal sealed record Tenant(string Namespace, string Component, string Files, long Job, string Copy)
    {
        public string Fill(string request) =>
            request
                .Replace("$NS", Namespace)
                .Replace("$COPY", Copy)
                .Replace("$C", Component)
                .Replace("$FILES", Files)
                .Replace("$JOB", $"{Job}");
    }
}

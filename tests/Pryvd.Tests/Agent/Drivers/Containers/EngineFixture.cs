using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>
/// A container engine with one tiny image, shared by all tests of a class. The engine starts lazily, so skipped tests start
/// nothing.
/// </summary>
public sealed class EngineFixture : IDisposable
{
    private readonly Lazy<(ContainerEngine Engine, string Image)> _default = new(() => Create(isIsolated: false));
    private readonly Lazy<(ContainerEngine Engine, string Image)> _isolated = new(() => Create(isIsolated: true));

    public ContainerEngine Engine => _default.Value.Engine;

    /// <summary>Id of the image, which is the same in both engines.</summary>
    public string Image => _default.IsValueCreated ? _default.Value.Image : _isolated.Value.Image;

    /// <summary>A second engine in its own network namespace, which can create container networks and open ports.</summary>
    public ContainerEngine Isolated => _isolated.Value.Engine;

    public void Dispose()
    {
        foreach (
            var engine in ((Lazy<(ContainerEngine Engine, string Image)>[])[_default, _isolated]).Where(lazy =>
                lazy.IsValueCreated
            )
        )
        {
            engine.Value.Engine.Dispose();
        }
    }

    private static (ContainerEngine Engine, string Image) Create(bool isIsolated)
    {
        var engine = ContainerEngine.New(isIsolated: isIsolated);
        return (engine, Load(engine));
    }

    private static string Load(ContainerEngine engine)
    {
        var path = Path.GetTempFileName();
        try
        {
            var id = TinyImage.Write(path, "localhost/tiny:1");
            using var content = File.OpenRead(path);
            using var answer = new Engine(engine.Socket).Send("POST", "/images/load", content, "application/x-tar");
            answer.EnsureSuccess();
            return id;
        }
        finally
        {
            File.Delete(path);
        }
    }
}

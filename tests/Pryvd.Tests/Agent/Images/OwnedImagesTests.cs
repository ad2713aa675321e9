using Pryvd.Agent.Core;
using Pryvd.Agent.Images;
using Pryvd.Guard.Containers;
using Pryvd.Tests.Agent.Drivers.Containers;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Images;

public sealed class OwnedImagesTests
{
    [ContainerFact]
    public void Only_images_that_pryvd_pulled_and_nothing_needs_are_removed()
    {
        using var folder = new TemporaryFolder();
        using var service = ContainerEngine.New();
        var engine = new Engine(service.Socket);
        var owned = new OwnedImages(new AgentPaths(folder.Path));
        var foreign = Load("foreign");
        var (needed, used, unused, tagged) = (Pull("needed"), Pull("used"), Pull("unused"), Pull("tagged"));
        Pull("foreign");
        owned.MarkUsed(used);
        service.Run("tag", tagged, "localhost/mine:1");

        owned.RemoveUnneeded(engine, id => id == needed, DateTime.UtcNow);
        Assert.Equal(new[] { foreign, needed, unused, tagged }.Order(), OwnedImages.IdsIn(engine).Order());

        owned.RemoveUnneeded(engine, id => id == needed, DateTime.UtcNow.AddHours(2));
        Assert.Equal(new[] { foreign, needed, tagged }.Order(), OwnedImages.IdsIn(engine).Order());

        string Pull(string name)
        {
            var before = OwnedImages.IdsIn(engine);
            var id = Load(name);
            owned.RecordPull(engine.Find($"/images/{id}/json")!.Value, before);
            return id;
        }

        string Load(string name)
        {
            var id = TinyImage.Write(folder.In("image.tar"), $"localhost/{name}:1", $",\"WorkingDir\":\"/{name}\"");
            service.Run("load", "--input", folder.In("image.tar"));
            return id["sha256:".Length..];
        }
    }
}

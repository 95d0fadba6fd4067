import Administration
import Client
import Core
import Testing

struct MetadataLogPlaceTests {
    @Test(
        "a log directory cannot be emptied if it has the metadata log of a controller",
        arguments: [
            (["log.dirs": "/srv/a/, /srv/b"], true), (["log.dirs": "/srv/b,/srv/a"], false),
            (["log.dir": "/srv/a"], true),
            (["log.dirs": "/srv/a,/srv/b", "metadata.log.dir": "/srv/ab"], false),
            (["log.dirs": "/srv/b,/srv/a", "metadata.log.dir": "/srv//a/quorum"], true),
            (["log.dirs": "./a,./b"], true), (["log.dirs": "b,a"], false),
            (["log.dirs": "/srv/a,/srv/b", "process.roles": "broker"], false),
        ])
    func refusal(configs: [String: String], isRefused: Bool) {
        let place = MetadataLogPlace(of: 1) { configs[$0] ?? ($0 == "process.roles" ? "broker, controller" : nil) }
        let result = Result { try place?.checkIsOutside(of: "/srv/a") }
        if case .failure = result { #expect(isRefused) } else { #expect(!isRefused) }
    }
}
